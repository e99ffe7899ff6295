// Drains each node, runs the command, reboots if necessary, and resumes the node before the next one starts.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "ops/patch/patch_record.h"
#include "ops/session/context.h"
#include "ops/session/remote.h"

namespace holdfast::ops {

class Patch {
 public:
  Patch(Context& c, std::string own, PatchRecord record, bool force, bool no_hold)
      : c_(c),
        own_(std::move(own)),
        record_(std::move(record)),
        remote_(c, record_.ssh),
        force_(force),
        no_hold_(no_hold) {}

  // The node in progress comes first, and the local node last.
  std::vector<std::string> nodes_left(const api::Status& status) const;
  // Runs the checks that are possible in advance, and changes nothing.
  Status check(const api::Status& status) const;
  Status show_plan(const api::Status& status) const;

  // With `skip`, the command on the node in progress counts as done.
  int continue_patch(const std::vector<std::string>& nodes, bool skip);

 private:
  enum class Outcome { done, reboot_is_yours };

  void tell(const std::string& node, const char* step, const std::string& text) const;
  Result<api::Response> send(const api::Command& command) const;
  Result<std::string> ask(const std::string& node, const char* script) const;
  Duration limit() const { return Duration::seconds(static_cast<int64_t>(record_.limit_s)); }
  // Waits until `missing` returns an empty string or an error, and prints its text whenever that changes.
  Status wait_until(const std::string& node, const std::string& what,
                    const std::function<Result<std::string>()>& missing) const;

  Status others_are_up(const api::Status& status, const std::string& node) const;
  Status await_witness(const std::string& node) const;
  // Asks holdfastd whether the quorum and the services survive without the node. Returns its refusal as an
  // error, or as a warning with --force.
  Result<api::Forecast> preview_without(const std::string& node) const;
  // Like preview_without(), but waits for pending checks and prints the warnings.
  Status check_survival(const std::string& node) const;
  Status check_drained(const std::string& node) const;
  Status check_before_reboot(const std::string& node) const;
  Result<std::vector<std::string>> readiness_problems_of(const std::string& node) const;

  // After an error, each step leaves the node in its current state.
  Result<Outcome> treat(const std::string& node, bool skip);
  Status drain(const std::string& node, bool is_repeated);
  Status run_command(const std::string& node) const;
  Status mark_reboot(const std::string& node);
  Result<Outcome> reboot(const std::string& node) const;
  Status bring_back(const std::string& node) const;
  // Waits until the resources `running` are online, and have not restarted or moved for a while or since the
  // status `steady`. With `apart`, it also waits until the groups that can separate have done so.
  Status await_services(const std::string& node, const std::vector<std::string>& running, bool apart,
                        std::optional<api::Status> steady = {}) const;
  Result<std::string> pending_separation(const api::Status& status) const;
  Status save();
  int stop(const std::string& node, const Error& error) const;

  Context& c_;
  const std::string own_;
  PatchRecord record_;
  const Remote remote_;
  const bool force_, no_hold_;
  std::optional<api::Status> drained_;  // From when the groups of the node in progress had held elsewhere.
};

// Waits a limited time for a regroup to finish, then returns the status.
Result<api::Status> settled_status(Context& c);
// Returns the words quoted for a shell, and without secrets. The line is only for display.
std::string line_of(const std::vector<std::string>& words);

}  // namespace holdfast::ops
