#include "resources/sdk/cxx/sdk/cleanup.h"
#include <cstdio>
#include <memory>
#include "resources/common/containers/outside.h"
#include "resources/common/process/action.h"
#include "resources/common/process/command_note.h"
#include "resources/common/process/sweep_processes.h"

namespace holdfast::common_cleanup {
namespace {

constexpr Duration engine_timeout = Duration::milliseconds(8000);
// Runs a recorded stop command, such as "stop" of an agent.
Status remove_command(const LedgerEntry& entry, Duration timeout) {
  HOLDFAST_TRY(auto note, program::CommandNote::parse(entry.detail));
  HOLDFAST_TRY(auto output, program::Output::make({}));
  const std::string what = "'" + entry.key + "' of '" + entry.resource + "'";
  HOLDFAST_TRY(auto end, program::run_action({note.argv, note.environment, "/", "", "HOLDFAST_SWEEP=1"},
                                             *output, timeout, what, {}));
  if (end.status == 0) return {};
  return fail(ErrorCode::busy,
              fmt::format("Cannot clean up: {} exited with status {}{}", what, end.status,
                          end.said.empty() ? "" : ": " + end.text()),
              0, "Stop the service by hand on this node");
}

// Requests that killed clients had sent to container engines. A container that may belong to any of them
// stays suspended until the engine has answered for each request.
class Requests {
 public:
  explicit Requests(const std::vector<LedgerEntry>& entries) {
    for (const auto& entry : entries)
      if (entry.kind == "request") open_.emplace(entry.detail, units::Outside::of_request(entry.detail));
  }
  Status end(const LedgerEntry& entry) {
    auto& outside = open_.at(entry.detail);
    if (!outside) return fail(outside.error());
    if (const Status killed = (*outside)->kill(engine_timeout); !killed)
      return fail(fmt::format("Cannot clean up resource '{}'", entry.resource), killed.error());
    (*outside)->thaw();
    if (const std::string unclear = (*outside)->warning(); !unclear.empty()) printf("%s\n", unclear.c_str());
    return {};
  }

 private:
  std::map<std::string, Result<std::unique_ptr<units::Outside>>> open_;  // by note
};

const CleanupRegistration registration([](const CleanupContext& context) -> Cleaners {
  const auto processes = std::make_shared<program::ProcessSweep>(context.entries);
  const auto requests = std::make_shared<Requests>(context.entries);
  const Duration timeout = context.command_timeout;
  return {{"process",
           {CleanupPhase::processes, [=](const auto& entry) { return processes->end_processes(entry); }}},
          {"cgroup",
           {CleanupPhase::control_groups,
            [=](const auto& entry) { return processes->end_control_group(entry); }}},
          {"request", {CleanupPhase::services, [=](const auto& entry) { return requests->end(entry); }}},
          {"command",
           {CleanupPhase::services, [=](const auto& entry) { return remove_command(entry, timeout); }}}};
});

}  // namespace

}  // namespace holdfast::common_cleanup
