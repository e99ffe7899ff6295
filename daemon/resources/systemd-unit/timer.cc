#include "timer.h"

#include <utility>

#include "base/strings.h"
#include "base/unit_type.h"
#include "resources/common/containers/control_group.h"
#include "resources/common/systemd/boot.h"
#include "resources/common/systemd/bus.h"
#include "resources/common/systemd/end.h"

namespace holdfast {
namespace {

constexpr Duration timer_query_timeout = Duration::milliseconds(250);
constexpr Duration timer_resume_timeout = Duration::seconds(5);

}  // namespace

Result<units::Unit> job_of_timer(const std::string& timer, Duration limit) {
  units::Bus& bus = units::Bus::shared();
  HOLDFAST_TRY(auto own,
               bus.properties(units::object_of(timer), {{"org.freedesktop.systemd1.Timer", "Unit"}}, limit));
  const std::string& name = own["Unit"].text;
  if (!name.ends_with(".service"))
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot use {}: the timer starts '{}', which is not a service", timer, name));
  if (units::ControlGroup::root().empty())
    return fail(ErrorCode::unsupported,
                fmt::format("Cannot use {}: suspending its job needs control groups version 2", timer), 0,
                "Boot with systemd.unified_cgroup_hierarchy=1");
  HOLDFAST_TRY(units::Unit job, units::read_unit(name, limit));
  if (!job.control_group.empty()) return job;
  HOLDFAST_TRY(auto manager, bus.properties("/org/freedesktop/systemd1",
                                            {{"org.freedesktop.systemd1.Manager", "ControlGroup"}}, limit));
  job.control_group = manager["ControlGroup"].text + units::control_group_of(job);
  return job;
}

Status check_started_units(const std::string& timer, const std::string& job,
                           std::vector<std::string> provided, Duration limit) {
  provided.insert(provided.end(), {timer, job});
  for (std::vector<std::string> todo{timer, job}; !todo.empty();) {
    HOLDFAST_TRY(auto links, units::Bus::shared().all_properties(units::object_of(todo.back()), limit));
    todo.pop_back();
    if (const auto& next = links["OnSuccess"].list; !next.empty())
      return fail(
          ErrorCode::invalid_argument,
          fmt::format("Cannot use {}: Holdfast cannot stop {}, which OnSuccess= starts", timer, next.front()),
          0, "Run that step with ExecStartPost=");
    for (const char* kind : {"Requires", "Wants", "BindsTo", "Upholds", "Triggers"})
      for (const auto& name : links[kind].list) {
        if (is_in(name, provided) || !is_in(unit_type(name), split("service target socket path timer", ' ')))
          continue;
        provided.push_back(name);
        HOLDFAST_TRY(const auto unit, units::read_unit(name, limit));
        HOLDFAST_TRY(const auto boot, units::started_at_boot(unit, limit));
        if (unit.load != "loaded" || !boot.empty()) continue;
        if (name.ends_with(".service") && unit.type != "oneshot")
          return fail(
              ErrorCode::invalid_argument,
              fmt::format("Cannot use {}: the timer or its job would start {} outside the cluster", timer,
                          name),
              0,
              "Add the resource of that service to Dependencies, or name the service in Requisite= instead");
        todo.push_back(name);
      }
  }
  return {};
}

Result<bool> was_run_prevented(const std::string& timer, const std::string& job, Duration limit) {
  constexpr const char* unit = "org.freedesktop.systemd1.Unit";
  constexpr const char *fired = "LastTriggerUSecMonotonic", *begun = "InactiveExitTimestampMonotonic";
  constexpr const char *tested = "ConditionTimestampMonotonic", *asserted = "AssertTimestampMonotonic";
  units::Bus& bus = units::Bus::shared();
  HOLDFAST_TRY(auto own,
               bus.properties(units::object_of(timer), {{"org.freedesktop.systemd1.Timer", fired}}, limit));
  HOLDFAST_TRY(const auto state, units::read_state(job, limit));
  if (!units::has_ended(state)) return false;
  HOLDFAST_TRY(auto times, bus.properties(units::object_of(job),
                                          {{unit, begun}, {unit, tested}, {unit, asserted}}, limit));
  const auto has_happened = [&](const char* step) { return times[step].number >= own[fired].number; };
  const bool is_skipped =
      has_happened(tested) && !has_happened(asserted);  // by a condition, which is no fault
  return !has_happened(begun) && !is_skipped;
}

Status TimerSwitch::start(const std::string& timer, const units::KeepWaiting& keep_waiting) {
  RETURN_IF_ERROR(units::start_unit(timer, keep_waiting));
  std::unique_lock lock(mutex_);
  timer_ = timer;
  if (suspended_) return send("StopUnit", timer_query_timeout);
  lock.unlock();
  const Status active = check();
  return active || active.error().code == ErrorCode::not_found ? active : Status();
}

Status TimerSwitch::stop(const std::string& timer, Duration limit) {
  std::unique_lock lock(mutex_);
  timer_.clear();
  suspended_ = false;
  lock.unlock();
  return units::end_at_once(timer, "", limit);
}

Status TimerSwitch::suspend() {
  const std::lock_guard lock(mutex_);
  suspended_ = true;
  ++suspensions_;
  return send("StopUnit", timer_query_timeout);
}

Status TimerSwitch::resume() {
  const std::lock_guard lock(mutex_);
  return std::exchange(suspended_, false) ? send("StartUnit", timer_resume_timeout) : Status();
}

Status TimerSwitch::check() {
  std::unique_lock lock(mutex_);
  if (suspended_ || timer_.empty()) return {};
  const std::string timer = timer_;
  const unsigned before = suspensions_;
  lock.unlock();
  HOLDFAST_TRY(const units::Unit state, units::read_state(timer, timer_query_timeout));
  // The properties are read one by one, so the start after a suspension may have finished between them.
  if (!units::has_ended(state)) return {};
  HOLDFAST_TRY(const units::Unit again, units::read_state(timer, timer_query_timeout));
  lock.lock();
  if (!units::has_ended(again) || suspensions_ != before) return {};
  return fail(ErrorCode::not_found, fmt::format("{0} is {1}. See: journalctl -u {0}", timer, again.active));
}

// The mode protects a job that has Requires= or PartOf= for its timer. A busy systemd executes the request
// later.
Status TimerSwitch::send(const char* method, Duration limit) const {
  if (timer_.empty()) return {};
  const auto sent = units::Bus::shared().begin_job(method, timer_, "ignore-dependencies", limit);
  return sent || sent.error().code == ErrorCode::timeout ? Status() : fail(sent.error());
}

}  // namespace holdfast
