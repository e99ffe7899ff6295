#include "model/state/group_state.h"

#include <algorithm>
#include <set>

#include "model/properties/fields.h"
#include "model/relations/parallel.h"
#include "model/state/facts.h"
#include "model/state/node_maintenance.h"
#include "model/state/storage_stack.h"
#include "model/state/supervised.h"

namespace holdfast::core {
namespace {

// Prefers the states in which the resource may be running on some node.
ResourceState state_of_copies(const Tree& tree, std::string_view resource, NodeSet members) {
  constexpr ResourceState order[] = {ResourceState::online_pending, ResourceState::offline_pending,
                                     ResourceState::online, ResourceState::failed, ResourceState::offline};
  const ResourceState* first = std::end(order) - 1;
  for (const NodeId node : node_ids(tree))
    if (const std::string copy = failover::instance_name(tree, resource, node);
        failover::belongs_to_instance(tree, copy))
      first = std::find(std::begin(order), first, resource_state(tree, copy, members));
  return *first;
}

GroupState state_of_instances(const Tree& tree, std::string_view group, NodeSet members) {
  std::set<GroupState> states;
  for (const NodeId node : failover::instance_nodes(tree, group))
    if (members.contains(node) || in_maintenance(tree, node))
      states.insert(derive_group_state(tree, failover::instance_name(tree, group, node), members));
  if (states.size() <= 1) return states.empty() ? GroupState::offline : *states.begin();
  if (states.contains(GroupState::pending)) return GroupState::pending;
  return states.contains(GroupState::online) || states.contains(GroupState::partial_online)
             ? GroupState::partial_online
             : GroupState::failed;
}

}  // namespace

ResourceState resource_state(const Tree& tree, std::string_view resource, NodeSet members) {
  const std::string path = resource_path(resource);
  const std::string group = group_path(tree.get(path, resource::Group));
  uint64_t generation = tree.get(group, group::Generation);
  NodeId owner{tree.get(group, group::Owner)};
  if (owner.is_none() && tree.get(group, group::Parallel)) return state_of_copies(tree, resource, members);
  if (generation == 0 || tree.get(path, resource::StateGeneration) != generation ||
      !(members.contains(owner) || in_maintenance(tree, owner)))
    return ResourceState::offline;
  switch (uint64_t state = tree.number(path, resource::State, 3)) {
    case 2:
    case 4:
    case 129:
    case 130:
      return static_cast<ResourceState>(state);
    default:
      return ResourceState::offline;
  }
}

ResourceState resource_state(const Tree& tree, std::string_view resource) {
  return resource_state(tree, resource, NodeSet(~uint64_t{0}));
}

GroupState derive_group_state(const Tree& tree, std::string_view group, NodeSet members) {
  return derive_group_state(tree, group, members, tree.resources_of(group));
}

GroupState derive_group_state(const Tree& tree, std::string_view group, NodeSet members,
                              const std::vector<std::string>& resources) {
  if (failover::is_parallel(tree, group)) return state_of_instances(tree, group, members);
  bool any_failed = tree.get(group_path(group), group::Failed), any_pending = false;
  size_t online = 0, missing_halves = 0;
  for (const auto& resource : resources) {
    ResourceState state = resource_state(tree, resource, members);
    if (failover::is_missing_half(tree, resource)) {
      ++missing_halves;
      continue;
    }
    any_failed = any_failed || (state == ResourceState::failed && !failover::is_unproven(tree, resource));
    any_pending |= state == ResourceState::online_pending || state == ResourceState::offline_pending;
    online += state == ResourceState::online;
  }
  if (any_failed) return GroupState::failed;
  if (any_pending) return GroupState::pending;
  if (online == 0) return GroupState::offline;
  return online + missing_halves == resources.size() ? GroupState::online : GroupState::partial_online;
}

std::string running_in_maintenance(const Tree& tree, const std::vector<std::string>& resources) {
  for (const auto& name : resources) {
    if (!tree.get(resource_path(name), resource::Maintenance)) continue;
    const ResourceState state = resource_state(tree, name);
    if (state != ResourceState::offline && state != ResourceState::failed) return name;
  }
  return {};
}

GroupState derive_group_state(const Tree& tree, std::string_view group) {
  return derive_group_state(tree, group, NodeSet(~uint64_t{0}));
}

}  // namespace holdfast::core
