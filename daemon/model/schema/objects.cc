#include "model/schema/objects.h"

#include <algorithm>
#include <functional>
#include <set>

#include "model/properties/fields.h"
#include "model/relations/dependency_graph.h"
#include "model/state/facts.h"
#include "model/state/left.h"

namespace holdfast::core::objects {
namespace {

bool contains(const std::vector<std::string>& list, std::string_view item) {
  return is_in(item, list);
}

// Includes all alternatives.
std::vector<std::string> dependencies_of(const Tree& tree, const std::string& resource) {
  return failover::providers_named(tree.get(resource_path(resource), resource::Dependencies));
}

}  // namespace

std::string_view to_string(ResourceState state) {
  switch (state) {
    case ResourceState::online:
      return "Online";
    case ResourceState::offline:
      return "Offline";
    case ResourceState::failed:
      return "Failed";
    case ResourceState::online_pending:
      return "OnlinePending";
    case ResourceState::offline_pending:
      return "OfflinePending";
  }
  return "Unknown";
}

std::string_view to_string(GroupState state) {
  switch (state) {
    case GroupState::online:
      return "Online";
    case GroupState::offline:
      return "Offline";
    case GroupState::failed:
      return "Failed";
    case GroupState::partial_online:
      return "PartialOnline";
    case GroupState::pending:
      return "Pending";
  }
  return "Unknown";
}

std::optional<NodeRecord> find_node(const Tree& tree, std::string_view name_or_id) {
  auto nodes = all_nodes(tree);
  for (const auto& node : nodes)
    if (node.name == name_or_id) return node;
  if (NodeId id = node_id_from(name_or_id); !id.is_none())
    for (const auto& node : nodes)
      if (node.id == id) return node;
  return std::nullopt;
}

bool wanted_online(const Tree& tree, std::string_view resource) {
  return wished_online(tree, resource) && !failover::is_held(tree.key(resource_path(resource)));
}

bool wished_online(const Tree& tree, std::string_view resource) {
  std::string key = resource_path(resource);
  return tree.number(key, resource::PersistentState,
                     tree.number(group_path(tree.get(key, resource::Group)), group::PersistentState)) != 0;
}

NodeSet nodes_of_list(const Tree& tree, const std::vector<std::string>& names) {
  NodeSet out;
  for (const auto& node : all_nodes(tree))
    if (contains(names, node.name)) out.add(node.id);
  return out;
}

NodeSet possible_owners(const Tree& tree, std::string_view group) {
  return possible_owners(tree, tree.resources_of(group));
}

NodeSet possible_owners(const Tree& tree, const std::vector<std::string>& resources) {
  NodeSet out;
  for (const auto& node : all_nodes(tree)) out.add(node.id);
  for (const auto& resource : resources) {
    auto names = tree.get(resource_path(resource), resource::PossibleOwners);
    if (!names.empty()) out = out & nodes_of_list(tree, names);
  }
  return out;
}

namespace {
std::string cycle_through(const std::string& start, const std::vector<std::string>& first,
                          const std::function<std::vector<std::string>(const std::string&)>& next) {
  // Search depth first. Any new cycle must pass through `start`.
  std::vector<std::string> path;
  std::set<std::string> seen;
  auto reaches = [&](auto&& self, const std::string& from) -> bool {
    path.push_back(from);
    if (from == start) return true;
    if (seen.insert(from).second) {
      for (const auto& to : next(from))
        if (self(self, to)) return true;
    }
    path.pop_back();
    return false;
  };
  for (const auto& from : first)
    if (reaches(reaches, from)) {
      std::string out = start;
      for (const auto& step : path) out += " -> " + step;
      return out;
    }
  return {};
}
}  // namespace

std::string dependency_cycle(const Tree& tree, const std::string& resource,
                             const std::vector<std::string>& providers) {
  return cycle_through(resource, providers, [&](const auto& name) { return dependencies_of(tree, name); });
}

std::string group_cycle(const Tree& tree, const std::string& group, const std::vector<std::string>& before) {
  return cycle_through(group, before,
                       [&](const auto& name) { return tree.get(group_path(name), group::Dependencies); });
}

std::vector<std::string> providers_of(const Tree& tree, const std::string& resource) {
  std::vector<std::string> out;
  std::set<std::string> seen{resource};
  auto visit = [&](auto&& self, const std::string& name) -> void {
    for (const auto& provider : dependencies_of(tree, name)) {
      if (!seen.insert(provider).second) continue;
      self(self, provider);
      out.push_back(provider);
    }
  };
  visit(visit, resource);
  return out;
}

std::vector<std::string> dependents_of(const Tree& tree, const std::string& resource) {
  std::vector<std::string> out;
  const auto names_it = [&](const std::string& dependency) {
    return dependency.find(resource) != std::string::npos &&
           contains(failover::alternatives(dependency), resource);
  };
  // Avoid copies, because one update can delete thousands of resources.
  tree.visit_children("resources", [&](std::string_view name, const Tree::Key& key) {
    const Value* all = key.find(resource::Dependencies);
    if (all != nullptr && std::any_of(all->list().items().begin(), all->list().items().end(), names_it))
      out.emplace_back(name);
  });
  return out;
}

std::vector<std::string> connected_with(const Tree& tree, const std::string& resource, bool providers_too) {
  const auto names = tree.resources_of(tree.get(resource_path(resource), resource::Group));
  const failover::DependencyGraph graph(names, [&](size_t i) { return dependencies_of(tree, names[i]); });
  if (!graph.index.contains(resource)) return {resource};
  std::set<std::string> found;
  for (std::vector<size_t> todo{graph.index.at(resource)}; !todo.empty();) {
    const size_t i = todo.back();
    todo.pop_back();
    if (!found.insert(names[i]).second) continue;
    todo.insert(todo.end(), graph.dependents[i].begin(), graph.dependents[i].end());
    if (providers_too) todo.insert(todo.end(), graph.providers[i].begin(), graph.providers[i].end());
  }
  return {found.begin(), found.end()};
}

std::string quoted_list(const std::vector<std::string>& names) {
  std::string out;
  for (const auto& name : names) out += (out.empty() ? "'" : ", '") + name + "'";
  return out;
}

}  // namespace holdfast::core::objects
