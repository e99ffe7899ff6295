// Derives the steps of setup from the facts of the hosts. No function here changes or asks a host.
#pragma once

#include "frontends/cli/setup/facts.h"
#include "frontends/cli/setup/setup.h"

namespace holdfast::setup {

struct Step {
  enum Kind {
    plain,
    check,       // Setup shows the output. Only a failed fencing test stops setup.
    reads_chap,  // Standard input has the CHAP settings.
    prints_token,
    reads_token,  // Standard input has the last token.
    reads_witness_token,
    reads_package,  // Standard input has the file of --package.
  };
  std::string host;
  std::string purpose;  // Completes "Cannot …".
  std::string command;  // Shell text, which is shown exactly as it runs. It never contains a secret.
  Kind kind = plain;
  bool is_optional = false;                   // Setup reports a failure, and continues.
  std::string advice = "Correct the cause.";  // Starts the hint after a failure.
};

struct Plan {
  std::vector<Step> steps;
  std::vector<std::string> notes;  // Work that remains for the administrator.
  Disks written;                   // The disks to which the steps write.
};

// Installs Holdfast where it is missing. Other packages need --install, or a terminal and a new host.
Result<Plan> plan_packages(const Hosts& hosts, const Options& options, bool can_ask);
// The first plan prepares the hosts and attaches the storage. It writes to no shared disk.
Result<Plan> plan_hosts(const Hosts& hosts, const Options& options);
// The second plan forms the cluster. It needs facts that were read after the first plan has run.
Result<Plan> plan_cluster(const Hosts& hosts, const Options& options);

// Returns null unless a host is a member.
const Cluster* running_cluster(const Hosts& hosts);
// True for a new cluster of two nodes, unless the options name its third witness.
bool needs_third_witness(const Hosts& hosts, const Options& options);
// False if neither the hosts nor the options show any shared storage.
bool uses_disks(const Hosts& hosts, const Options& options);
bool needs_fencing_test(const Hosts& hosts, const Options& options);
// Returns the step that waits until the host is a member.
Step membership_step(const Host& host);

inline constexpr const char* witness_token_command =
    "systemctl enable --now holdfast-witness && holdfast witness token --address ADDRESS";

inline std::unexpected<Error> refusal(std::string message, std::string hint) {
  return fail(ErrorCode::invalid_argument, std::move(message), 0, std::move(hint));
}

}  // namespace holdfast::setup
