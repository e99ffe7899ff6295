#include "model/configuration/machines.h"

#include <algorithm>
#include <array>

#include "model/condition/holds.h"
#include "model/properties/fields.h"
#include "model/state/nodes.h"

namespace holdfast::core {
namespace {

constexpr std::array fence_settings{cluster::FenceAgents, cluster::FenceOptions, cluster::FenceSecrets};

std::vector<std::string> items_of(const Settings& settings, std::string_view property) {
  const auto found = settings.find(property);
  if (found == settings.end()) return {};
  return {found->second.list().items().begin(), found->second.list().items().end()};
}

}  // namespace

std::vector<std::string> fit_to_machines(Configuration* wanted, const Tree& then, const Tree& present,
                                         const NodeNames& names) {
  const bool is_same_cluster = then.get("cluster", cluster::Id) == present.get("cluster", cluster::Id);
  const auto present_name = [&](const std::string& node) {
    if (const auto renamed = names.find(node); renamed != names.end()) return renamed->second;
    return is_same_cluster && node_named(present, node).is_none() ? "" : node;
  };
  // An item is a node name, or a fence setting that may start with "NODE:". Returns true if no item is left.
  const auto rename = [&](Settings& settings, std::string_view property, bool is_fence_setting = false) {
    const auto before = items_of(settings, property);
    std::vector<std::string> after;
    for (const auto& item : before) {
      const std::string node = item.substr(0, item.find(':'));
      if (is_fence_setting && (node == item || !is_alphanumeric(node, "-._")))
        after.push_back(item);
      else if (const std::string name = present_name(node); !name.empty())
        after.push_back(name + item.substr(node.size()));
    }
    if (after != before) settings[std::string(property)] = list_value(after);
    return after.empty() && !before.empty();
  };
  std::vector<std::string> warnings;
  for (auto& [name, group] : wanted->groups) rename(group, group::PreferredOwners);
  for (auto& [name, resource] : wanted->resources) {
    if (!rename(resource, resource::PossibleOwners) && !has_hold(then, name, hold::owner)) continue;
    // An empty list allows every node.
    const std::string key = resource_path(name);
    resource[std::string(resource::PossibleOwners.name)] =
        list_value(present.get(key, resource::PossibleOwners));
    const bool has_owners = present.exists(key) && !has_hold(present, name, hold::owner);
    if (!has_owners && supports_holds(present))
      resource[std::string(resource::StartHolds.name)] = list_value({hold::owner});
    else if (!has_owners)
      resource[std::string(resource::PersistentState.name)] = number_value(0);
    warnings.push_back(fmt::format(
        "All possible owners of resource '{}' are omitted. The resource {}", name,
        has_owners ? "keeps its present PossibleOwners" : "stays offline until you set its PossibleOwners"));
  }
  const auto differs = [&](const ListField& field) {
    return items_of(wanted->cluster, field) != present.get("cluster", field);
  };
  for (const auto& field : fence_settings) rename(wanted->cluster, field, true);
  NodeSet described;  // the present machines that the settings of `then` were written for
  for (const auto& node : all_nodes(then))
    if (node_named(present, present_name(node.name)) == node.id) described.add(node.id);
  if (std::ranges::none_of(fence_settings, differs)) return warnings;
  if (!is_same_cluster) {
    warnings.emplace_back(
        "The fence settings come from another cluster. Check that FenceOptions addresses the present "
        "machines");
  } else if (described != node_ids(present)) {
    for (const auto& field : fence_settings)
      wanted->cluster[std::string(field.name)] = list_value(present.get("cluster", field));
    warnings.emplace_back(
        "A node has been replaced or added, so FenceAgents, FenceOptions and FenceSecrets stay as "
        "they are");
  }
  return warnings;
}

}  // namespace holdfast::core
