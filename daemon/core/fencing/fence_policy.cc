#include "core/fencing/fence_policy.h"

#include <algorithm>
#include <optional>
#include <set>

#include "core/failover/placement/placement_snapshot.h"
#include "core/failover/placement/policy.h"
#include "model/fencing/fence_device.h"
#include "model/fencing/resets.h"
#include "model/quorum/witnesses.h"
#include "model/relations/relations.h"
#include "model/state/facts.h"
#include "model/state/group_state.h"
#include "model/state/left.h"
#include "model/state/node_maintenance.h"

namespace holdfast::core {
namespace {

bool has_other_node(const Tree& tree, const PlacementSnapshot& snapshot, const std::string& group,
                    NodeId node) {
  const std::string name = node_name(tree, node);
  return std::ranges::any_of(snapshot.able(group, tree.resources_of(group)),
                             [&](const std::string& other) { return other != name; });
}

// A follower leaves with its leader, which the fence moves first.
bool unit_has_other_node(const Tree& tree, const PlacementSnapshot& snapshot, const std::string& group,
                         NodeId node) {
  const std::string leader = failover::leader_of(tree, group);
  if (leader == group || tree.get(group_path(leader), group::Owner) != node.value)
    return has_other_node(tree, snapshot, group, node);
  return failover::has_run(tree, group) &&
         std::ranges::any_of(snapshot.able(leader, tree.resources_of(leader)), [&](const std::string& name) {
           const NodeId other = node_named(tree, name);
           return other != node &&
                  failover::permission_to_start(tree, tree.resources_of(group), other, UINT64_MAX - 1).ok();
         });
}

// The required groups must be wanted online. The fence also takes them down, so they need another node too.
bool could_run_elsewhere(const Tree& tree, NodeSet members, const PlacementSnapshot& snapshot,
                         const std::string& group, NodeId node) {
  using Visit = failover::Conditions::Visit;
  const failover::Conditions conditions(tree, members);
  return !conditions.walk_required(group, [&](const std::string& name) {
    const auto facts = failover::read_group(tree, name);
    const bool keeps_owner = facts.owner != node && members.contains(facts.owner);
    const bool is_down = keeps_owner ? conditions.of(name).down.has_value()
                                     : facts.failed && !(facts.stuck() && facts.owner == node);
    const bool has_no_node =
        (name == group || facts.owner == node) && !unit_has_other_node(tree, snapshot, name, node);
    return (name != group && is_down) || !failover::wanted_online(tree, facts, tree.resources_of(name)) ||
                   has_no_node
               ? Visit::stop
               : Visit::descend;
  });
}

bool is_blocked_by(const Tree& tree, const failover::GroupFacts& group, NodeId node, bool is_member) {
  if (group.owner == node && is_member) return group.stuck() && group.repair.empty();
  // A node that has announced its stop may be rebooting, so only a failed stop counts against it.
  if (group.owner == node && promised_timeout(tree, group.name).ns > 0 &&
      !tree.get(node_path(node), node::Stopping))
    return true;
  return std::ranges::any_of(tree.resources_of(group.name), [&](const std::string& resource) {
    return failover::is_current_note(tree, failover::left_path(resource, node), node) &&
           !failover::guarded(tree, failover::read_resource(tree, resource));
  });
}

std::string refusal_for_member(const Tree& tree, NodeId node) {
  for (const auto& name : tree.children("groups")) {
    const auto group = failover::read_group(tree, name);
    if (group.owner == node && (group.maintenance || !group.repair.empty() ||
                                !running_in_maintenance(tree, tree.resources_of(name)).empty()))
      return fmt::format("the node owns group '{}', which is in maintenance or under repair", name);
  }
  // A stop that fails everywhere must not switch off one node after the other.
  for (const auto& other : all_nodes(tree)) {
    const std::string state = fence_state_of(tree, other.id);
    if (other.id != node && tree.get(other.key, node::FencedAsMember) &&
        (state == fence_state::requested || state == fence_state::off))
      return fmt::format("node '{}' is already fenced for a failed stop, and has not returned", other.name);
  }
  return {};
}

}  // namespace

FenceNeed fence_need(const Tree& tree, NodeSet members, NodeId node, uint64_t wall_ms) {
  FenceNeed need;
  const bool is_member = members.contains(node);
  std::optional<PlacementSnapshot> snapshot;
  for (const auto& name : tree.children("groups")) {
    // The common case, decided without reading the group.
    const Tree::Key& key = tree.key(group_path(name));
    if (is_member && (key.get(group::Owner) != node.value || !key.get(group::Failed))) continue;
    const auto group = failover::read_group(tree, name);
    if (group.maintenance || !key.get(group::CausesFence) || !is_blocked_by(tree, group, node, is_member))
      continue;
    if (!snapshot) snapshot.emplace(tree, members, wall_ms, nullptr);
    if (could_run_elsewhere(tree, members, *snapshot, name, node)) need.groups.push_back(name);
  }
  if (need.groups.empty()) return need;
  if (const auto device = trusted_fence_device(tree, node); !device)
    need.refusal = device.error().message;
  else if (in_maintenance(tree, node) || tree.get(node_path(node), node::MaintenanceAsked) != 0)
    need.refusal = "the node is in maintenance";
  else if (majority_needs(tree, members, node))
    need.refusal = "the quorum needs the witness on the node";
  else if (is_member)
    need.refusal = refusal_for_member(tree, node);
  return need;
}

bool has_group_to_evacuate(const Tree& tree, NodeSet members, NodeId node, uint64_t wall_ms) {
  const PlacementSnapshot snapshot(tree, members, wall_ms, {});
  return std::ranges::any_of(tree.children("groups"), [&](const std::string& name) {
    const auto group = failover::read_group(tree, name);
    return group.owner == node && !group.stuck() &&
           (group.moving() || (stops_its_groups(tree, node) && failover::is_running(tree, name, members)) ||
            (group.move_failed_on.empty() && has_other_node(tree, snapshot, name, node)));
  });
}

}  // namespace holdfast::core
