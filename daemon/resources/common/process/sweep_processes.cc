#include "resources/common/process/sweep_processes.h"

#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <map>
#include <sstream>
#include <utility>

#include "base/process/limit_mark.h"
#include "base/process/unkillable.h"
#include "base/time/clock.h"
#include "resources/common/containers/control_group.h"

namespace holdfast::program {
namespace {

constexpr Duration kill_timeout = Duration::milliseconds(1000);
constexpr Duration poll_interval = Duration::milliseconds(5);

// Returns 0 if the leader has exited, because its pid may be reused.
pid_t leader_of(const LedgerEntry& entry) {
  std::stringstream fields(entry.key);
  pid_t leader = 0;
  uint64_t start = 0;
  fields >> leader >> start;
  const auto process = read_process(leader);
  return process && process->start_ticks == start ? leader : 0;
}

}  // namespace

ProcessSweep::ProcessSweep(const std::vector<LedgerEntry>& entries) {
  for (const auto& entry : entries) {
    if (entry.kind == "process") programs_.push_back(entry);
    if (entry.kind == "cgroup") control_groups_.push_back(entry.key);
  }
}

// Finds the members of each live leader's process group, and all processes with a resource's environment
// marker. A plug-in can choose any variable as its marker.
std::vector<ProcessSweep::Found> ProcessSweep::find_all() const {
  std::multimap<pid_t, const LedgerEntry*> by_leader;
  std::multimap<std::string_view, const LedgerEntry*> by_mark;
  std::multimap<uint64_t, const LedgerEntry*> by_limit;
  for (const auto& entry : programs_) {
    if (const pid_t leader = leader_of(entry)) by_leader.emplace(leader, &entry);
    if (!entry.detail.empty()) by_mark.emplace(entry.detail, &entry);
    if (const uint64_t limit = limit_mark_for(entry.detail)) by_limit.emplace(limit, &entry);
  }
  std::vector<Found> out;
  for (const pid_t pid : all_processes()) {
    const auto process = read_process(pid);
    if (!process || process->state == 'Z' || process->state == 'X' || pid == getpid()) continue;
    const auto take = [&](auto range) {
      for (; range.first != range.second; ++range.first) out.push_back({*process, range.first->second});
    };
    take(by_leader.equal_range(process->group));
    if (process->group != pid) take(by_leader.equal_range(pid));
    if (!by_limit.empty()) take(by_limit.equal_range(limit_mark_of(pid)));
    for (auto& variable : split(by_mark.empty() ? "" : environment_of(pid), '\0'))
      take(by_mark.equal_range(variable));
  }
  return out;
}

void ProcessSweep::kill_all() {
  if (std::exchange(killed_, true)) return;
  const auto kill_left = [this] {
    // Kill the leader last, because its group id cannot be reused while it exists.
    std::sort(left_.begin(), left_.end(), [](auto& a, auto& b) { return a.process.pid > b.process.pid; });
    for (const auto& found : left_) kill(found.process.pid, SIGKILL);
  };
  left_ = find_all();  // The leaders are still alive here.
  kill_left();
  for (const auto& path : control_groups_) units::ControlGroup::at(path).kill_all();
  for (const Instant until = uptime_now() + kill_timeout; !left_.empty() && uptime_now() < until;) {
    sleep_for(poll_interval);
    left_ = find_all();
    kill_left();
  }
}

Status ProcessSweep::end_processes(const LedgerEntry& entry) {
  kill_all();
  // A killed process that is blocked on its disk runs no more user code.
  for (const auto& found : left_)
    if (same_thing(*found.entry, entry) && can_act(found.process.pid))
      return fail(ErrorCode::busy,
                  fmt::format("Cannot clean up: {} of resource '{}' has survived SIGKILL",
                              describe(found.process), entry.resource),
                  0, "Reboot this node if the process does not exit");
  return {};
}

Status ProcessSweep::end_control_group(const LedgerEntry& entry) {
  kill_all();
  const auto group = units::ControlGroup::at(entry.key);
  group.kill_all();           // Before Linux 5.14, a fork can escape one kill.
  (void)group.freeze(false);  // The group may be gone. Only its remaining members matter.
  const Instant until = uptime_now() + kill_timeout;
  while (rmdir(entry.key.c_str()) != 0 && errno == EBUSY && uptime_now() < until) sleep_for(poll_interval);
  for (const pid_t pid : group.members())
    if (can_act(pid))
      return fail(
          ErrorCode::busy,
          fmt::format("Cannot clean up: pid {} of resource '{}' in control group {} has survived SIGKILL",
                      pid, entry.resource, entry.key),
          0, "Reboot this node if the process does not exit");
  return {};
}

}  // namespace holdfast::program
