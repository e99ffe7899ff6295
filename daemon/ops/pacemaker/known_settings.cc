// The table of Pacemaker's cluster options, meta-attributes and operation attributes. Any other name is a
// loss.
#include <algorithm>
#include <array>

#include "base/text/saved_text.h"
#include "ops/pacemaker/translation.h"

namespace holdfast::pacemaker {
namespace {

enum class Place : uint8_t { option, meta, operation };

enum class Treatment : uint8_t {
  mapped,       // Another step translates the setting, or reports it.
  bookkeeping,  // dropped silently
  tuning,       // only tunes Pacemaker's own mechanisms; listed, but not a loss
  lossy,        // unless the value is harmless
};

struct KnownSettings {
  Place place;
  Treatment treatment;
  std::string_view names;  // separated by spaces, like the values
  std::string_view harmless_values = {};
  std::string_view reason = {};
};

constexpr std::string_view true_values = "true on yes y 1", false_values = "false off no n 0";

constexpr auto known_settings = std::to_array<KnownSettings>({
    {Place::option, Treatment::mapped,
     "symmetric-cluster maintenance-mode enable-acl stonith-enabled fencing-enabled stonith-timeout "
     "fencing-timeout stonith-watchdog-timeout fencing-watchdog-timeout default-resource-stickiness "
     "default-action-timeout"},
    {Place::option, Treatment::bookkeeping,
     "dc-version cluster-infrastructure cluster-name have-watchdog last-lrm-refresh expected-quorum-votes"},
    {Place::option, Treatment::tuning,
     "batch-limit migration-limit node-action-limit load-threshold cluster-delay cluster-ipc-limit "
     "cluster-recheck-interval dc-deadtime election-timeout shutdown-escalation join-integration-timeout "
     "join-finalization-timeout crmd-integration-timeout crmd-finalization-timeout transition-delay "
     "crmd-transition-delay pe-error-series-max pe-warn-series-max pe-input-series-max enable-startup-probes "
     "start-failure-is-fatal stop-orphan-actions remove-after-stop stonith-action fencing-action "
     "stonith-max-attempts fencing-max-attempts concurrent-fencing fence-reaction fencing-reaction "
     "priority-fencing-delay startup-fencing node-pending-timeout shutdown-lock-limit node-health-base "
     "node-health-green node-health-yellow node-health-red"},
    {Place::option, Treatment::lossy, "no-quorum-policy", "stop ignore demote",
     "A node without the quorum stops its resources."},
    {Place::option, Treatment::lossy, "placement-strategy", "default",
     "Holdfast does not place groups by their utilization."},
    {Place::option, Treatment::lossy, "node-health-strategy", "none",
     "Holdfast has no node health scores. Set HealthProgram instead."},
    {Place::option, Treatment::lossy, "shutdown-lock", false_values, "Groups leave a node that shuts down."},
    {Place::option, Treatment::lossy, "stop-all-resources", false_values,
     "A group starts when you bring it online."},
    {Place::option, Treatment::lossy, "stop-orphan-resources", true_values,
     "A deleted resource does not keep running."},
    {Place::option, Treatment::lossy, "is-managed-default", true_values, "Holdfast manages all resources."},

    {Place::meta, Treatment::mapped,
     "target-role is-managed maintenance migration-threshold failure-timeout critical resource-stickiness "
     "priority collocated ordered clone-max clone-min clone-node-max globally-unique interleave notify "
     "promotable remote-node"},
    {Place::meta, Treatment::bookkeeping, "description"},
    {Place::meta, Treatment::tuning,
     "provides allow-unhealthy-nodes container-attribute-target promoted-max promoted-node-max master-max "
     "master-node-max remote-addr remote-port remote-connect-timeout"},
    {Place::meta, Treatment::lossy, "allow-migrate", false_values,
     "Holdfast has no live migration. A move stops and starts the resource."},
    {Place::meta, Treatment::lossy, "multiple-active", "stop_start stop_unexpected",
     "Holdfast restarts a resource that it finds running."},
    {Place::meta, Treatment::lossy, "requires", "quorum fencing unfencing",
     "Every resource needs the quorum."},

    {Place::operation, Treatment::mapped,
     "name interval timeout on-fail enabled role start-delay OCF_CHECK_LEVEL"},
    {Place::operation, Treatment::bookkeeping, "id description record-pending"},
    {Place::operation, Treatment::lossy, "requires", "quorum fencing unfencing",
     "Every resource needs the quorum."},
    {Place::operation, Treatment::lossy, "interval-origin", "", "Checks do not run at fixed times."},
});

const KnownSettings* find_setting(Place place, const std::string& name) {
  static const auto index = [] {
    std::map<std::pair<Place, std::string>, const KnownSettings*> made;
    for (const KnownSettings& row : known_settings)
      for (const auto& word : split_words(row.names)) made[{row.place, word}] = &row;
    return made;
  }();
  const auto found = index.find({place, name});
  return found == index.end() ? nullptr : found->second;
}

// `entry_for` returns the entry for a lost setting, or for the list of tuning settings if the name is empty.
void report_settings(Place place, const Values& values,
                     const std::function<Entry&(const std::string&)>& entry_for) {
  constexpr auto nouns =
      std::to_array<std::string_view>({"property", "meta-attribute", "operation attribute"});
  const std::string_view noun = nouns.at(static_cast<size_t>(place));
  std::string tuning;
  for (const auto& [name, value] : values) {
    if (value.empty()) continue;
    const KnownSettings* known = find_setting(place, name);
    if (known == nullptr)
      entry_for(name).lose(fmt::format("The import does not know the {} {}.", noun, excerpt(name)));
    else if (known->treatment == Treatment::tuning)
      append_item(tuning, ", ", name);
    else if (known->treatment == Treatment::lossy &&
             !is_in(to_lower_ascii(value), split_words(known->harmless_values)))
      entry_for(name).lose(fmt::format("The {} {} is ignored. {}", noun, name, known->reason));
  }
  if (!tuning.empty())
    entry_for("").differ(
        fmt::format("These settings tune Pacemaker, and do not apply to Holdfast: {}.", tuning));
}

// True if the health scores come only from storage-mon, and Holdfast's disk checks replace that agent.
bool disk_checks_replace_health(const Translation& t) {
  for (const Node& node : t.nodes)
    for (const auto& [name, value] : node.attributes)
      if (name.starts_with("#health")) return false;
  return std::ranges::find(t.resources, "storage-mon", &Resource::agent) != t.resources.end() &&
         std::ranges::find(t.resources, Resource::Fate::refused, &Resource::fate) == t.resources.end();
}

}  // namespace

void report_properties(Translation& t) {
  Values properties = t.properties;
  if (disk_checks_replace_health(t)) properties.erase("node-health-strategy");
  report_settings(Place::option, properties, [&](const std::string& name) -> Entry& {
    return name.empty() ? t.report.add("crm_config", "property", Report::Audience::cluster)
                        : t.report.add(name, "property", Report::Audience::all);
  });
}

void report_attributes(Translation& t, Resource& resource) {
  const auto own_entry = [&](const std::string&) -> Entry& { return *resource.entry; };
  report_settings(Place::meta, resource.meta, own_entry);
  Values defaults;  // They also apply to the operations that the CIB does not list.
  t.cib.inherit(t.operation_defaults, &defaults);
  report_settings(Place::operation, defaults, own_entry);
  for (const auto& [name, values] : resource.operations) {
    report_settings(Place::operation, values, own_entry);
    if (!resource.is_imported()) {
      // A lock manager that no longer runs cannot fail.
      if (is_in(resource.agent, split_words("controld clvm clvmd lvmlockd"))) continue;
      if (const std::string action = value_of(values, "on-fail");
          !is_in(action, core::Names{"", name == "stop" ? "fence" : "restart"}))
        resource.entry->lose(
            fmt::format("Holdfast does this work itself, and ignores on-fail={}.", excerpt(action)));
      continue;
    }
    const auto has_time = [&values = values](const char* attribute) {
      return parse_time_ms(value_of(values, attribute)).value_or(0) != 0;
    };
    if (name == "start" || name == "stop") {
      if (has_time("start-delay"))
        resource.entry->lose(fmt::format("The {} does not wait for start-delay.", name));
    } else if (name != "monitor" && has_time("interval")) {
      resource.entry->lose(fmt::format("Holdfast does not repeat the operation {}.", excerpt(name)));
    }
  }
}

}  // namespace holdfast::pacemaker
