#include "resources/common/systemd/unit.h"

#include <csignal>
#include <string_view>

#include "base/time/clock.h"
#include "resources/common/containers/control_group.h"
#include "resources/common/systemd/bus.h"

namespace holdfast::units {
namespace {

constexpr Duration answer_patience = Duration::milliseconds(500);
constexpr Duration ask_every = Duration::milliseconds(50);
constexpr Duration poll_interval = Duration::milliseconds(1000);

constexpr const char* any = "org.freedesktop.systemd1.Unit";
constexpr const char* service = "org.freedesktop.systemd1.Service";
constexpr const char* started_by[] = {"WantedBy", "RequiredBy", "UpheldBy", "BoundBy"};

const KeepWaiting always = [] { return true; };

// systemd forgets a unit that has ended and that nothing refers to. It reads its files anew for each single
// question about it, and answers nobody else meanwhile.
Result<bool> is_loaded(const std::string& name, Duration limit) {
  const Status found = Bus::shared().manage("GetUnit", name, limit);
  if (!found && found.error().code != ErrorCode::not_found) return fail(found.error());
  return found.has_value();
}

// At a shutdown a unit that is ordered before the cluster's service (nfs-server, docker) stops after it, and
// the service waits for the unit.
bool waits_for_the_service(const std::string& name) {
  constexpr const char* own = "holdfastd.service";
  constexpr Duration time_limit = Duration::seconds(2);
  if (const auto state = read_state(own, time_limit); !state || state->job == 0) return false;
  std::vector<std::string> later{name};
  for (size_t i = 0; i < later.size(); ++i) {
    auto of = Bus::shared().properties(object_of(later[i]), {{any, "Job"}, {any, "Before"}}, time_limit);
    if (!of) return false;  // asked again
    if ((*of)["Job"].number == 0) continue;
    for (const auto& other : (*of)["Before"].list) {
      if (other == own) return true;
      if (other != "shutdown.target" && !is_in(other, later)) later.push_back(other);
    }
  }
  return false;
}

Result<std::string> run_job(const char* method, const std::string& name, const KeepWaiting& keep_waiting) {
  Bus& bus = Bus::shared();
  auto job = bus.begin_job(method, name, "replace", answer_patience);
  // It is busy, with a daemon-reload perhaps. The same job twice is one job.
  while (!job && job.error().code == ErrorCode::timeout && keep_waiting())
    job = bus.begin_job(method, name, "replace", answer_patience);
  if (!job) return fail(job.error());
  Instant look_at = uptime_now() + poll_interval;
  while (true) {
    if (auto result = bus.await(*job, ask_every)) return *result;
    if (!keep_waiting())
      return fail(ErrorCode::cancelled, fmt::format("{} of {} was cancelled", std::string(method), name));
    if (uptime_now() < look_at) continue;
    // Its end is told once, and not to a connection that was just being made again.
    auto unit = read_state(name, answer_patience);
    if (unit && unit->job != (*job)->id) return bus.await(*job, {}).value_or("done");
    if (unit && is_up(unit->active) && std::string_view(method) == "StopUnit" && waits_for_the_service(name))
      if (auto hurried = bus.begin_job(method, name, "ignore-dependencies", answer_patience))
        job = std::move(hurried);
    look_at = uptime_now() + poll_interval;
  }
}

}  // namespace

bool is_up(const std::string& active_state) {
  return active_state == "active" || active_state == "reloading" || active_state == "refreshing";
}

// Result says "success" even after a crash if ExecStart= has the prefix "-".
bool was_stopped_in_order(const Unit& unit) {
  const bool has_crashed =
      unit.exit_code == CLD_EXITED
          ? unit.exit_status != 0
          : unit.exit_code != 0 && unit.exit_status != SIGTERM && unit.exit_status != SIGINT;
  return unit.job != 0 || (unit.result == "success" && !has_crashed);
}

bool has_ended(const Unit& unit) {
  return (unit.active == "inactive" || unit.active == "failed") && unit.job == 0;
}

Unit unit_from(const std::string& name, Properties all) {
  Unit unit;
  unit.name = all["Id"].text.empty() ? name : all["Id"].text;
  unit.load = all["LoadState"].text;
  unit.active = all["ActiveState"].text;
  unit.sub = all["SubState"].text;
  unit.file_state = all["UnitFileState"].text;
  unit.job = all["Job"].number;
  unit.condition = all["ConditionResult"].number != 0 || all["ConditionTimestamp"].number == 0;
  for (const char* by : started_by)
    for (auto& other : all[by].list) unit.started_by.push_back(std::move(other));
  unit.triggered_by = std::move(all["TriggeredBy"].list);
  unit.type = all["Type"].text;
  unit.result = all["Result"].text;
  unit.exit_code = static_cast<int>(all["ExecMainCode"].number);
  unit.exit_status = static_cast<int>(all["ExecMainStatus"].number);
  unit.main_pid = static_cast<pid_t>(all["MainPID"].number);
  unit.control_group = all["ControlGroup"].text;
  unit.slice = all["Slice"].text;
  return unit;
}

Result<Unit> read_unit(const std::string& name, Duration limit) {
  HOLDFAST_TRY(const bool loaded, is_loaded(name, limit));
  Bus::Names names;
  for (const char* property : {"Id", "LoadState", "ActiveState", "SubState", "UnitFileState", "Job",
                               "ConditionResult", "ConditionTimestamp", "TriggeredBy"})
    names.emplace_back(any, property);
  for (const char* property : started_by) names.emplace_back(any, property);
  if (name.ends_with(".service"))
    for (const char* property :
         {"Type", "Result", "ExecMainCode", "ExecMainStatus", "MainPID", "ControlGroup", "Slice"})
      names.emplace_back(service, property);
  HOLDFAST_TRY(Properties all, loaded ? Bus::shared().properties(object_of(name), names, limit)
                                      : Bus::shared().all_properties(object_of(name), limit));
  return unit_from(name, std::move(all));
}

Result<Unit> read_state(const std::string& name, Duration limit) {
  HOLDFAST_TRY(const bool loaded, is_loaded(name, limit));
  if (!loaded) return Unit{.name = name, .active = "inactive", .sub = "dead"};
  Bus::Names names;
  for (const char* property : {"Id", "ActiveState", "SubState", "Job", "TriggeredBy", "Wants"})
    names.emplace_back(any, property);
  if (name.ends_with(".service")) names.emplace_back(service, "ControlGroup");
  HOLDFAST_TRY(Properties all, Bus::shared().properties(object_of(name), names, limit));
  // A timer that only this unit starts counts as a trigger, with its job, which usually wants the unit.
  for (const auto& wanted : all["Wants"].list) {
    if (!wanted.ends_with(".timer")) continue;
    HOLDFAST_TRY(Properties timer,
                 Bus::shared().properties(object_of(wanted), {{any, "WantedBy"}, {any, "Triggers"}}, limit));
    if (timer["WantedBy"].list.size() != 1) continue;
    all["TriggeredBy"].list.push_back(wanted);
    for (const auto& job : timer["Triggers"].list)
      if (job != all["Id"].text) all["TriggeredBy"].list.push_back(job);
  }
  return unit_from(name, std::move(all));
}

Status reset_failed(const std::string& name, Duration limit) {
  // systemd unloads an idle unit at any time, and this method does not load it.
  const Status reset = Bus::shared().manage("ResetFailedUnit", name, limit);
  return !reset && reset.error().code == ErrorCode::not_found ? Status() : reset;
}

Result<std::string> start_unit(const std::string& name, const KeepWaiting& keep_waiting) {
  return run_job("StartUnit", name, keep_waiting ? keep_waiting : always);
}

Result<std::string> stop_unit(const std::string& name, const KeepWaiting& keep_waiting) {
  return run_job("StopUnit", name, keep_waiting ? keep_waiting : always);
}

std::string control_group_of(const Unit& unit) {
  return unit.control_group.empty() ? group_in_slice(unit.slice, unit.name) : unit.control_group;
}

}  // namespace holdfast::units
