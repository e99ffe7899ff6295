// How a service is held and ended by force.
#include <signal.h>
#include <unistd.h>

#include <algorithm>

#include "base/time/clock.h"
#include "resources/common/process/service.h"

namespace holdfast::program {
namespace {

constexpr Duration orderly_limit = Duration::milliseconds(3500);
// On a machine that has anything to spare both take milliseconds.
constexpr Duration final_kill_limit = Duration::milliseconds(3000);
constexpr Duration action_limit = Duration::milliseconds(4000);  // a verb that is under way is killed, too

}  // namespace

Result<sdk::Ended> Service::terminate() {
  watching_ = false;
  if (held_) {  // a verb that is frozen does not notice that it is unwanted
    std::lock_guard lock(mutex_);
    if (action_ != 0) kill(action_, SIGKILL);
  }
  const Lock actions = try_lock_actions(action_limit);
  if (!actions)
    return fail(ErrorCode::busy,
                "Cannot stop the resource: one of its actions was killed, but is blocked on a device", 0,
                "Repair the device, or reboot this node");
  end_watch();
  if (!plan_) {
    held_ = false;
    return sdk::Ended{};
  }
  return stop_by_force();
}

// First in an orderly way, as long as this node may act and nothing says that it does not work. What runs
// then is killed. Its own "stop" has to take away what is no process, and finds nobody any more who resists.
Result<sdk::Ended> Service::stop_by_force() {
  Status stopped;
  const bool may_act = !held_ && !stop_failed_ && host_.lease_valid();
  if (may_act) stopped = stop(orderly_limit, [this] { return host_.lease_valid(); });
  const Status killed = kill_all();
  held_ = false;
  RETURN_IF_ERROR(killed);
  if (!may_act || !stopped) stopped = stop(plan_->stop.limit, {});
  RETURN_IF_ERROR(kill_all());
  std::string text;
  if (!stopped) {
    const Status alive = check(plan_->probe, {});
    // An agent whose software is missing refuses every action, so it can never confirm a stop.
    never_ran_ = never_ran_ && is_missing_;
    if (!never_ran_ && (alive || alive.error().code != ErrorCode::not_found))
      return fail(ErrorCode::busy,
                  fmt::format("Cannot stop {}: {}; {}", plan_->what, stopped.error().text(),
                              alive ? "the service is still running" : alive.error().text()),
                  0, "Stop the service by hand on this node");
    if (!never_ran_) text = fmt::format("The resource was stopped by force: {}", stopped.error().text());
  }
  forget();
  return sdk::Ended{text, false};
}

Status Service::kill_all() {
  outside_->look();  // as long as those run who can tell what is theirs
  bool dead = tree_.kill_and_wait(final_kill_limit);
  const Status killed = outside_->kill(final_kill_limit);
  const Instant begun = uptime_now(), until = begun + final_kill_limit;
  // "stop" must not find a zombie and wait for it to end.
  while (dead && orphans_->tend(tree_, 0) > 0 && (dead = uptime_now() < until)) let_killed_end(begun);
  if (dead && killed) return {};
  if (dead) return fail("Cannot stop " + plan_->what, killed.error());
  std::string who;
  for (const auto& process : tree_.processes()) append_item(who, ", ", describe(process));
  if (!killed) append_item(who, "; ", killed.error().message);
  return fail(
      ErrorCode::busy,
      fmt::format("Cannot stop {}: these killed processes are blocked on a device: {}", plan_->what, who), 0,
      "Repair the device, or reboot this node");
}

// Between fork and exec.
Status Service::admit(pid_t child, Verb verb) {
  std::lock_guard lock(mutex_);
  action_ = child;
  if (verb == Verb::start) start_group_ = child;
  const ControlGroup& group = tree_.control_group;
  const bool grouped = tree_.add(child);
  if (!frozen()) return {};
  if (!grouped || !group.freeze(true)) kill(child, SIGSTOP);
  return {};
}

bool Service::has_daemons() const {
  const auto processes = tree_.processes();
  return !outside_->running().empty() || std::any_of(processes.begin(), processes.end(), [&](const auto& p) {
    return p.group != start_group_ && p.group != action_;
  });
}

Status Service::freeze(bool frozen) {
  if (action_ != 0 && tree_.control_group.path().empty()) kill(action_, frozen ? SIGSTOP : SIGCONT);
  RETURN_IF_ERROR(tree_.freeze(frozen));
  frozen ? outside_->freeze() : outside_->thaw();
  return {};
}

Status Service::hold() {
  std::lock_guard lock(mutex_);
  held_ = true;
  if (!plan_) return {};  // what begins now is frozen by admit()
  const bool begun = start_group_ != 0;
  switch (plan_->on_lapse) {
    case OnLapse::keep:
      return {};
    case OnLapse::stop:
      if (begun)
        return fail(ErrorCode::unsupported, fmt::format("OnLeaseLapse is set to stop {}", plan_->what));
      break;
    case OnLapse::automatic:
      if (begun && !running_)
        return fail(ErrorCode::unsupported,
                    fmt::format("{} was still starting, so its processes are unknown", plan_->what));
      if (begun && !has_daemons())
        return fail(ErrorCode::unsupported,
                    fmt::format("{} has no daemon that could be frozen", plan_->what));
      break;
    case OnLapse::freeze:
      if (running_ && had_daemons_ && !has_daemons())
        return fail(
            ErrorCode::unsupported,
            fmt::format("{} has lost its known processes, and may have been restarted outside the cluster",
                        plan_->what),
            0, "Holdfast stops the service instead. Start and stop it only with the holdfast command");
      break;
  }
  return freeze(true);
}

Status Service::release() {
  std::lock_guard lock(mutex_);
  held_ = false;
  if (!plan_ || plan_->on_lapse == OnLapse::keep) return {};
  return freeze(false);
}

}  // namespace holdfast::program
