// The work of `holdfast cluster patch`: one node after the other is emptied, gets the administrator's
// command, reboots where that is due, and takes part again before the next one goes.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "ops/patch/patch_record.h"
#include "ops/session/context.h"
#include "ops/session/remote.h"

namespace holdfast::ops {

class Patch {
 public:
  Patch(Context& c, std::string own, PatchRecord record)
      : c_(c), own_(std::move(own)), record_(std::move(record)), remote_(c, record_.ssh) {}

  // In this order: the one that is away first, this node last.
  std::vector<std::string> nodes_left(const api::Status& status) const;
  // All that can be known beforehand; changes nothing.
  Status check(const api::Status& status) const;
  Status show_plan(const api::Status& status) const;

  // `skip`: the command of the node that is away counts as done.
  int go_on(const std::vector<std::string>& nodes, bool skip);

 private:
  enum class Outcome { done, reboot_is_yours };

  void tell(const std::string& node, const char* step, const std::string& text) const;
  Status send(const api::Command& command) const;
  Result<std::string> ask(const std::string& node, const char* script) const;
  Duration limit() const { return Duration::seconds(static_cast<int64_t>(record_.limit_s)); }
  // Until `missing` has nothing to say; what it says is told when it changes.
  Status wait_until(const std::string& node, const std::string& what,
                    const std::function<std::string()>& missing) const;

  Status others_are_up(const api::Status& status, const std::string& node) const;
  Status can_be_spared(const std::string& node, std::vector<std::string>* moves) const;
  Result<std::vector<std::string>> obstacles_of(const std::string& node) const;

  // Each says what went wrong on that node, and leaves it as it is then.
  Result<Outcome> treat(const std::string& node, bool skip);
  Status drain(const std::string& node);
  Status run_command(const std::string& node) const;
  Status mark_reboot(const std::string& node);
  Result<Outcome> reboot(const std::string& node) const;
  Status bring_back(const std::string& node) const;
  Status save();
  int stop(const std::string& node, const Error& error) const;

  Context& c_;
  const std::string own_;
  PatchRecord record_;
  const Remote remote_;
};

// When no regroup is under way, unless it lasts.
Result<api::Status> settled_status(Context& c);
// The words as somebody would type them.
std::string line_of(const std::vector<std::string>& words);

}  // namespace holdfast::ops
