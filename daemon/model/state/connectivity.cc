#include "model/state/connectivity.h"
#include <algorithm>
#include "base/strings.h"
#include "model/properties/fields.h"
#include "model/state/facts.h"
#include "model/state/readiness.h"
#include "model/state/supervised.h"

namespace holdfast::core {
namespace {

constexpr size_t report_bytes_max = 32 << 10;  // a value has 64 KiB

void set_list(const Tree& tree, const std::string& path, ListField field, std::vector<std::string> items,
              Edit* edit) {
  size_t bytes = 0;
  std::erase_if(items, [&](const auto& item) { return (bytes += item.size() + 4) > report_bytes_max; });
  if (tree.get(path, field) == items) return;
  items.empty() ? edit->unset(path, field) : edit->set(path, field, items);
}

// An address that may fail without moving its group is checked only if it has ProbeHosts.
void add_address_check(const Tree& tree, const std::string& group, const std::string& name,
                       ConnectivityChecks* checks) {
  const Tree::Key& parameters = tree.key(parameters_path(name));
  const bool needs_carrier =
      parameters.get(ip_address::FailOnCarrierLoss) &&
      failover::read_resource(tree, name).restart_action == failover::RestartAction::restart_and_fail_over;
  auto hosts = parameters.get(ip_address::ProbeHosts);
  if ((needs_carrier || !hosts.empty()) && !failover::is_unproven(tree, name))
    checks->addresses.push_back({group, name, std::move(hosts), needs_carrier});
}

}  // namespace

ConnectivityChecks connectivity_checks(const Tree& tree, NodeId node) {
  ConnectivityChecks checks;
  const std::string own_name = node_name(tree, node);
  for (const auto& [name, resources] : failover::index_groups(tree)) {
    const Tree::Key& key = tree.key(group_path(name));
    bool is_wanted = false;
    // A running group stays on a node that has been removed from its PossibleOwners.
    if (key.get(group::Owner) != node.value &&
        !std::ranges::all_of(resources, [&](const auto& r) { return may_own(tree, r, own_name); }))
      continue;
    for (const auto& member : resources) {
      const Tree::Key& values = tree.key(resource_path(member));
      if (!failover::is_switched_on(values, key.number(group::PersistentState) != 0)) continue;
      is_wanted = true;
      if (values.get(resource::Type) == ip_address::type_name) add_address_check(tree, name, member, &checks);
    }
    if (std::string command = key.get(group::HealthProgram); is_wanted && !command.empty())
      checks.programs.push_back({name, std::move(command),
                                 Duration::seconds(static_cast<int64_t>(key.get(group::HealthInterval)))});
  }
  return checks;
}

// Each problem is an item "SEVERITY/RECOVERING/WHY", followed by its groups. Names have no slash.
ConnectivityReport read_connectivity(const Tree& tree, NodeId node) {
  const Tree::Key& key = tree.key(node_path(node));
  if (key.get(node::ConnectivityJoins) != key.get(node::Joins)) return {};
  ConnectivityReport report{{}, key.get(node::ConnectivityConfirmed)};
  for (auto& item : key.get(node::ConnectivityProblems)) {
    const size_t first = item.find('/'), second = item.find('/', first + 1);
    if (second != std::string::npos)
      report.problems.push_back({to_number<uint8_t>(item.substr(0, first)).value_or(0),
                                 item[first + 1] == '1',
                                 item.substr(second + 1),
                                 {}});
    else if (!report.problems.empty())
      report.problems.back().groups.push_back(std::move(item));
  }
  return report;
}

void write_connectivity(const Tree& tree, NodeId node, const ConnectivityReport& report, Edit* edit) {
  const std::string path = node_path(node);
  std::vector<std::string> items;
  for (const auto& problem : report.problems) {
    items.push_back(fmt::format("{}/{:d}/{}", problem.severity, problem.recovering, problem.why));
    items.insert(items.end(), problem.groups.begin(), problem.groups.end());
  }
  const uint64_t joins = tree.get(path, node::Joins);
  if ((!items.empty() || !report.confirmed.empty()) && tree.get(path, node::ConnectivityJoins) != joins)
    edit->set(path, node::ConnectivityJoins, joins);
  set_list(tree, path, node::ConnectivityProblems, std::move(items), edit);
  set_list(tree, path, node::ConnectivityConfirmed, report.confirmed, edit);
}

ConnectivityByGroup by_group(const ConnectivityReport& report) {
  ConnectivityByGroup groups;
  for (const auto& problem : report.problems)
    for (const auto& name : problem.groups) {
      GroupConnectivity& entry = groups[name];
      entry.severity += problem.severity;
      entry.current_severity += problem.recovering ? 0 : problem.severity;
      append_item(entry.why, ", ", problem.why + (problem.recovering ? " (recovering)" : ""));
    }
  for (const auto& name : report.confirmed) groups[name].confirmed = true;
  return groups;
}

}  // namespace holdfast::core
