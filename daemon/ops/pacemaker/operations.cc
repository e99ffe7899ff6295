// Translates the operations and meta-attributes of each resource into its timeouts and restart policy.
#include <algorithm>

#include "model/properties/fields.h"
#include "ops/pacemaker/translation.h"

namespace holdfast::pacemaker {
namespace {

namespace common = core::resource;

std::optional<uint64_t> time_of(Resource& resource, const Values& values, const char* name) {
  const std::string& text = value_of(values, name);
  const auto ms = parse_time_ms(text);
  if (!ms && !text.empty()) resource.entry->differ(fmt::format("An invalid {} is ignored.", name));
  return ms.value_or(0) == 0 ? std::nullopt : ms;
}

void set_duration(Resource& resource, std::string_view property, uint64_t ms) {
  if (const uint64_t stored = resource.settings.set_time(property, ms); stored != ms)
    resource.entry->differ(fmt::format("{} is limited to {} ms.", property, stored));
}

// Returns the longest timeout of the operations of this name.
uint64_t timeout_of(const Translation& t, Resource& resource, const std::string& name) {
  constexpr uint64_t pacemaker_default_ms = 20'000;
  uint64_t longest = 0;
  for (const Operation& operation : resource.operations) {
    if (operation.name != name) continue;
    longest = std::max(longest, time_of(resource, operation.values, "timeout").value_or(0));
    if (name != "monitor" && longest != 0) break;  // The primitive overrides its template.
  }
  return longest != 0 ? longest
                      : time_of(resource, t.operation_defaults, "timeout").value_or(pacemaker_default_ms);
}

void set_timeouts(const Translation& t, Resource& resource) {
  const auto find = [&](std::string_view name) {
    return core::find_property(core::Scope::resource, resource.settings.type(), name);
  };
  for (const auto& [operation, property] : {std::pair{"start", "StartTimeout"},
                                            {"stop", "StopTimeout"},
                                            {"monitor", "MonitorTimeout"},
                                            {"monitor", "StatusTimeout"}})
    if (find(property) != nullptr) set_duration(resource, property, timeout_of(t, resource, operation));
  // These limit one step of a built-in type, so they are only raised.
  for (const auto& [operation, property] : {std::pair{"start", "MountTimeout"},
                                            {"start", "CheckTimeout"},
                                            {"stop", "FlushTimeout"},
                                            {"start", "CommandTimeout"}})
    if (const core::Property* known = find(property))
      if (const uint64_t ms = timeout_of(t, resource, operation); ms > known->default_number)
        set_duration(resource, property, ms);
}

void set_checks(Resource& resource) {
  std::optional<uint64_t> shortest;
  int level = 0;
  for (const Operation& operation : resource.operations) {
    const auto interval =
        operation.name == "monitor" ? time_of(resource, operation.values, "interval") : std::nullopt;
    if (!interval) continue;
    shortest = std::min(*interval, shortest.value_or(*interval));
    level = std::max(level, parse_score(value_of(operation.values, "OCF_CHECK_LEVEL")));
    if (time_of(resource, operation.values, "start-delay"))
      resource.entry->differ("The first check does not wait for start-delay.");
  }
  if (shortest)
    set_duration(resource, common::IsAlivePollInterval, *shortest);
  else
    resource.entry->differ(
        "Pacemaker never checked this resource. Holdfast checks it, and may find failures.");
  if (level == 0) return;
  if (resource.settings.type() == core::ocf_agent::type_name &&
      resource.settings.set_number(core::ocf_agent::CheckLevel, static_cast<uint64_t>(level)))
    resource.entry->differ("The deeper check runs at the interval that the agent suggests.");
  else
    resource.entry->differ("Holdfast's own check replaces OCF_CHECK_LEVEL.");
}

// Returns the values of on-fail for the operations of this name. An empty string stands for the default.
std::set<std::string> failure_actions(const Translation& t, const Resource& resource,
                                      const std::string& name) {
  const auto action_in = [&](const Values& values) {
    const std::string action = to_lower_ascii(value_of(values, "on-fail"));
    return action == (name == "stop" ? "fence" : "restart") ? "" : action;
  };
  std::set<std::string> actions;
  for (const Operation& operation : resource.operations)
    if (operation.name == name &&
        (name == "monitor" || actions.empty()))  // The primitive overrides its template.
      actions.insert(action_in(operation.values));
  if (actions.empty()) actions.insert(action_in(t.operation_defaults));
  return actions;
}

void set_failure_actions(Translation& t, Resource& resource) {
  Entry& entry = *resource.entry;
  const auto checks = failure_actions(t, resource, "monitor");
  if (checks.size() > 1)
    entry.lose("Holdfast reacts to all failed checks alike, despite their different on-fail.");
  for (const std::string& action : checks) {
    if (action == "block") {
      entry.lose("Holdfast stops the failed resource, where on-fail=block left it alone.");
    } else if (action == "fence" || action == "standby") {
      resource.settings.set_number(common::RestartThreshold, 0);
      entry.lose("A failure moves the group at once. The node is not fenced or put into standby.");
    } else if (action == "ignore") {
      resource.settings.set_number(common::ToleratedCheckFailures, common::ToleratedCheckFailures.max);
      entry.lose(
          "Holdfast ignores failed checks only up to a limit, and restarts a service that has stopped.");
    } else if (!action.empty() && action != "stop") {
      entry.lose("A failed check causes a restart, despite on-fail.");
    }
  }
  const std::string start = *failure_actions(t, resource, "start").begin();
  if (checks.contains("block") || checks.contains("stop")) {
    resource.settings.set(common::RestartAction, "DontRestart");
    if (start != "stop")
      entry.lose(
          "The resource also stays stopped after a failed start, because of the on-fail of its check.");
  } else if (!start.empty()) {
    entry.lose("A failed start is retried, despite on-fail.");
  }
  if (const std::string stop = *failure_actions(t, resource, "stop").begin(); stop == "block") {
    Group& group = t.groups[resource.group];
    group.settings.set_number(core::group::CausesFence, 0);
    entry.differ(
        fmt::format("on-fail=block applies to all of group {}, which never causes a fence.", group.name));
  } else if (!stop.empty()) {
    entry.lose("A failed stop blocks the group and can cause a fence, despite on-fail.");
  }
}

// Pacemaker leaves a node after one failed start. Holdfast counts it as a restart, so the limits must be
// reachable even by starts that time out.
void set_restart_limits(const Translation& t, Resource& resource, std::optional<uint64_t> expiry_ms) {
  constexpr int threshold_max = 100;
  uint64_t restarts = common::RestartThreshold.fallback;
  if (const int threshold = parse_score(value_of(resource.meta, "migration-threshold"));
      threshold > threshold_max) {
    resource.entry->differ(
        "The high migration-threshold counts as unset, so that a failed start moves the group.");
  } else if (threshold > 0) {
    restarts = static_cast<uint64_t>(threshold - 1);
    resource.settings.set_number(common::RestartThreshold, restarts);
  }
  const uint64_t needed_ms = restarts * (timeout_of(t, resource, "start") + timeout_of(t, resource, "stop"));
  if (needed_ms > expiry_ms.value_or(common::RestartPeriod.fallback)) {
    set_duration(resource, common::RestartPeriod, needed_ms);
    if (expiry_ms)
      resource.entry->differ(
          "RestartPeriod exceeds failure-timeout, so that starts that time out move the group.");
  } else if (expiry_ms) {
    set_duration(resource, common::RestartPeriod, *expiry_ms);
  }
}

// FailoverPeriod counts whole hours. A higher FailoverThreshold would move a broken group back and forth
// without a pause, so early retries stand for a shorter failure-timeout.
void set_retries(Resource& resource, uint64_t expiry_ms) {
  constexpr uint64_t failover_period_min_ms = 3'600'000, pause_max_ms = 60'000;
  if (expiry_ms >= failover_period_min_ms) return;
  const uint64_t pause_ms = std::min(expiry_ms, pause_max_ms);
  set_duration(resource, common::RetryPeriodOnFailure, pause_ms);
  resource.entry->differ(
      fmt::format("Failovers expire after an hour, later than failure-timeout. When they are used up, the "
                  "resource restarts after {} ms.",
                  pause_ms));
}

void report_unmanaged(Resource& resource) {
  const Values& meta = resource.meta;
  Entry& entry = *resource.entry;
  if (!parse_boolean(value_of(meta, "is-managed"), true) ||
      parse_boolean(value_of(meta, "maintenance"), false))
    entry.differ(fmt::format(
        "The resource is unmanaged. For the same state, run: holdfast cluster maintenance resource:{}",
        resource.name));
}

}  // namespace

void translate_operations(Translation& t) {
  for (Resource& resource : t.resources) {
    if (resource.fate == Resource::Fate::unneeded && !resource.id.empty()) report_attributes(t, resource);
    if (!resource.is_imported() || resource.id.empty()) continue;
    if (!t.cib.spend(1, value_of(t.operation_defaults, "timeout").size())) return;
    if (resource.name != resource.id)
      resource.entry->differ(fmt::format("The resource is renamed to {}.", resource.name));
    if (!resource.description.empty() && !resource.settings.set(common::Description, resource.description))
      resource.entry->differ("The description is omitted, because it contains a control character.");
    set_timeouts(t, resource);
    set_checks(resource);
    report_unmanaged(resource);
    report_attributes(t, resource);
  }
}

void set_failure_policies(Translation& t) {
  const bool has_influence = std::ranges::any_of(
      t.cib.section("constraints").children,
      [](const Element& constraint) { return parse_boolean(constraint.get("influence"), false); });
  // A resource that follows no other resource fails over even if it is not critical.
  for (const Link& link : t.links) {
    Resource& dependent = t.resources[link.dependent];
    const Resource& primary = t.resources[link.provider];
    if (link.colocates() && dependent.is_imported() && primary.is_imported() && primary.clone == nullptr &&
        !parse_boolean(value_of(dependent.meta, "critical"), true)) {
      dependent.settings.set(common::RestartAction, "RestartNoNotify");
      // The influence of a colocation, which a group inherits from its own attributes, overrides `critical`.
      if (link.kind == Link::Kind::together &&
          (has_influence || (dependent.container != nullptr && dependent.container != primary.container)))
        dependent.entry->lose(
            "With critical=false the resource does not fail over, but its colocation may make Pacemaker move "
            "it.");
    }
  }
  for (Group& group : t.groups) {
    std::set<uint64_t> expiries;
    for (const size_t i : group.resources) {
      Resource& resource = t.resources[i];
      if (resource.id.empty()) continue;
      const auto expiry_ms = time_of(resource, resource.meta, "failure-timeout");
      set_restart_limits(t, resource, expiry_ms);
      set_failure_actions(t, resource);
      if (!expiry_ms) continue;
      expiries.insert(*expiry_ms);
      if (failure_actions(t, resource, "monitor").contains("stop"))
        resource.entry->lose("After on-fail=stop, the resource stays stopped despite failure-timeout.");
      else
        set_retries(resource, *expiry_ms);
    }
    if (!expiries.empty() && !group.parallel)
      group.settings.set_time(core::group::FailoverPeriod, *expiries.begin());
  }
}

}  // namespace holdfast::pacemaker
