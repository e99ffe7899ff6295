// What 'cluster create' and 'cluster join' have in common: checks of this host, and putting its files in
// place.
#pragma once

#include <string>
#include <vector>

#include "frontends/cli/common/cli.h"
#include "ops/session/files.h"

namespace holdfast::cli {

constexpr char service_unit[] = "holdfastd.service";
constexpr int authority_days = 7300;
constexpr int node_certificate_days = 3650;  // its service renews it as CertificateLife says

// Root, and nothing configured below `dir` yet. Removes the files of an interrupted create or join first.
Status check_host_is_free(const Context& context, const std::string& dir);
// Reads the --address options: one each network, all of them addresses of this host.
Result<std::vector<NetworkAddress>> check_addresses(const Context& context,
                                                    const std::vector<std::string>& given);
Status check_is_local(const Context& context, const std::string& address);

struct NodeFiles {
  std::string authority_pem, certificate_pem, private_key_pem;
  std::string authority_key_pem;  // only where the authority lives
  std::string checkpoint_key;     // "": the cluster has none
};
// tls (0700, keys 0600), state folder, configuration. Each step is entered into `undo`.
// The host counts as configured only after `before_commit` has succeeded.
Status install_files(const NodeConfig& config, const std::string& dir, const NodeFiles& files, Undo& undo,
                     const std::function<Status()>& before_commit = {});
// Creates a directory unless it exists, and enters its removal into `undo`.
Status make_setup_dir(const std::string& path, mode_t mode, Undo& undo);
// Wipes the quorum device only if it already has the cluster that `config` was about to create.
Status wipe_new_quorum(const Context& context, const NodeConfig& config);

enum class Started { yes, no_systemd, not_wanted, other_dir };
// systemctl enable --now, when that is the way here.
Result<Started> start_service(const Context& context, const std::string& dir, bool wanted, Undo* undo);
// What to do when it was not started.
std::string how_to_start(Started started, const std::string& dir);
// Asks the service until this node is a member. timeout: says in which phase it is and why.
Status wait_until_member(const Context& context, const NodeConfig& config);

// Prints the --json result of a successful create or join.
void print_new_node_json(Context& context, const NodeConfig& config, const std::string& dir, Started started);
// Reports `error` with what was undone; returns the exit code.
int give_up(Context& context, const std::string& doing, Error error, Undo& undo);

}  // namespace holdfast::cli
