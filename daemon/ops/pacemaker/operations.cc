// Translates the operations and meta-attributes of each resource into its timeouts and restart policy.
#include <algorithm>

#include "base/text/saved_text.h"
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

void set_failure_policy(Resource& resource) {
  Settings& settings = resource.settings;
  if (const int threshold = parse_score(value_of(resource.meta, "migration-threshold")); threshold > 0)
    settings.set_number(common::RestartThreshold, static_cast<uint64_t>(threshold - 1));
  if (const auto period = time_of(resource, resource.meta, "failure-timeout"))
    set_duration(resource, common::RestartPeriod, *period);
  if (!parse_boolean(value_of(resource.meta, "critical"), true))
    settings.set(common::RestartAction, "RestartNoNotify");
  for (const Operation& operation : resource.operations) {
    const std::string& action = value_of(operation.values, "on-fail");
    if (operation.name != "monitor" && operation.name != "start") continue;
    if (action == "block" || action == "stop") {
      if (operation.name == "monitor") settings.set(common::RestartAction, "DontRestart");
      if (operation.name == "start") resource.entry->lose("A failed start is retried, despite on-fail.");
      if (action == "block")
        resource.entry->differ("Holdfast stops the failed resource, where on-fail=block left it alone.");
    } else if (action == "fence" || action == "standby") {
      settings.set_number(common::RestartThreshold, 0);
      resource.entry->differ(
          "A failure moves the group at once. The node is not fenced or put into standby.");
    } else if (action == "ignore") {
      settings.set_number(common::ToleratedCheckFailures, common::ToleratedCheckFailures.max);
      resource.entry->lose(
          "Holdfast ignores failed checks only up to a limit, and restarts a service that has stopped.");
    }
  }
}

void report_meta_attributes(Resource& resource) {
  const Values& meta = resource.meta;
  Entry& entry = *resource.entry;
  if (same_letters(value_of(meta, "target-role"), "Stopped"))
    entry.differ(fmt::format(
        "The resource is disabled, but starts with its group. Stop it with: holdfast resource offline {}",
        resource.name));
  if (!parse_boolean(value_of(meta, "is-managed"), true) ||
      parse_boolean(value_of(meta, "maintenance"), false))
    entry.differ(fmt::format(
        "The resource is unmanaged. For the same state, run: holdfast cluster maintenance resource:{}",
        resource.name));
  if (parse_boolean(value_of(meta, "allow-migrate"), false))
    entry.lose("Holdfast has no live migration. A move stops and starts the resource.");
  const core::Names known{"target-role",     "is-managed",          "maintenance",
                          "allow-migrate",   "migration-threshold", "failure-timeout",
                          "critical",        "resource-stickiness", "priority",
                          "collocated",      "clone-max",           "clone-node-max",
                          "globally-unique", "interleave",          "notify",
                          "ordered",         "promotable",          "clone-min"};
  std::string ignored;
  for (const auto& [name, value] : meta)
    if (!is_in(name, known)) append_item(ignored, ", ", excerpt(name));
  if (!ignored.empty())
    entry.differ(fmt::format("These meta-attributes do not apply to Holdfast: {}.", ignored));
}

}  // namespace

void translate_operations(Translation& t) {
  for (Resource& resource : t.resources) {
    if (!resource.is_imported() || resource.id.empty()) continue;
    if (!t.cib.spend(1, value_of(t.operation_defaults, "timeout").size())) return;
    if (resource.name != resource.id)
      resource.entry->differ(fmt::format("The resource is renamed to {}.", resource.name));
    if (!resource.description.empty() && !resource.settings.set(common::Description, resource.description))
      resource.entry->differ("The description is omitted, because it contains a control character.");
    set_timeouts(t, resource);
    set_checks(resource);
    set_failure_policy(resource);
    report_meta_attributes(resource);
  }
}

}  // namespace holdfast::pacemaker
