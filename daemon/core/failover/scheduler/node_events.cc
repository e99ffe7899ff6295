// Handles the quarantine of nodes and the start of the cluster.
#include <algorithm>
#include <utility>

#include "core/failover/placement/policy.h"
#include "core/failover/scheduler/group_scheduler.h"
#include "model/properties/bounds.h"
#include "model/properties/fields.h"
#include "model/state/node_maintenance.h"
#include "model/time/wall_time.h"

namespace holdfast::core {

using failover::GroupFacts;

// The database is now current on every node, and no rejoined node has written to it yet.
void GroupScheduler::on_ready() {
  for (auto& [id, departure] : departures_)
    if (departure.life == 0) departure.life = host_.database().get(node_path(id), node::Joins);
  std::erase_if(departures_, [&](const auto& departure) {
    return departure.second.life == 0 || host_.database().get(node_path(departure.first), node::Stopping) ||
           in_maintenance(host_.database(), departure.first);
  });
}

// Counts each removed incarnation once towards QuarantineThreshold. `DepartedJoins` makes a late or repeated
// update harmless.
void GroupScheduler::count_departures() {
  const Tree& tree = host_.database();
  const uint64_t threshold = tree.get("cluster", cluster::QuarantineThreshold);
  const uint64_t duration_ms = tree.get("cluster", cluster::QuarantineDuration) * 1000;
  std::erase_if(departures_, [&](const auto& departure) {
    return tree.get(node_path(departure.first), node::DepartedJoins) >= departure.second.life;
  });
  for (auto& [id, departure] : departures_) {
    const std::string path = node_path(id);
    const Tree::Key* node = tree.find(path);
    if (node == nullptr || std::exchange(departure.proposed, true)) continue;
    const uint64_t now_ms = host_.wall_time_ms();
    uint64_t since = node->get(node::DeparturesSince), count = node->get(node::Departures);
    if (!within_span(since, static_cast<uint64_t>(departures_period.ms()), now_ms)) since = now_ms, count = 0;
    ++count;
    Edit edit;
    if (const Value* counted = node->find(node::DepartedJoins))
      edit.require_equal(path, node::DepartedJoins, *counted);
    else
      edit.require_key(path).require_unset(path, node::DepartedJoins);
    edit.set(path, node::DepartedJoins, departure.life)
        .set(path, node::Departures, count)
        .set(path, node::DeparturesSince, since);
    std::string cause =
        fmt::format("node '{}' left unexpectedly, {} times within an hour", node_name(tree, id), count);
    if (threshold != 0 && count >= threshold && duration_ms != 0) {
      edit.set(path, node::QuarantinedUntil, now_ms + duration_ms);
      cause += ": it gets groups only when no other node can take them (QuarantineThreshold)";
      host_.event("NODE_QUARANTINED", node_name(tree, id), "", "quarantined", cause);
    }
    host_.propose(edit.done(), std::move(cause), {});
  }
}

// Nodes boot one after the other, so a group gets ClusterGroupWaitDelay to find a preferred owner.
bool GroupScheduler::waits_for_preferred(const GroupFacts& group, const Resources& resources, Instant now) {
  const Tree& tree = host_.database();
  const Duration wait = failover::cold_start_wait(tree, group, host_.wall_time_ms());
  if (wait.ns == 0) return false;
  const auto able = placement_snapshot().able(group.name, resources);
  std::string awaited;
  for (const auto& name : tree.get(group_path(group.name), group::PreferredOwners)) {
    if (is_in(name, able)) return false;
    const NodeId node = node_named(tree, name);
    if (!node.is_none() && !host_.members().contains(node) && !tree.get(node_path(node), node::Paused) &&
        failover::permission_to_start(tree, resources, node, host_.wall_time_ms()).ok())
      awaited += (awaited.empty() ? "'" : ", '") + name + "'";
  }
  if (awaited.empty()) return false;
  remark(group, fmt::format("the cluster has just started, and the group waits for a preferred owner: {} "
                            "(ClusterGroupWaitDelay)",
                            awaited));
  wake(now + wait);
  return true;
}

// For a group whose owner is a member. An owner of an earlier release may have started it already.
void GroupScheduler::evaluate_cold_start(const GroupFacts& group, const Resources& resources, Instant now) {
  const Tree& tree = host_.database();
  const std::string path = group_path(group.name);
  std::string reason =
      fmt::format("the cluster has started, and the group stays on '{}'", node_name(tree, group.owner));
  if (failover::is_stopped(tree, resources, host_.members())) {
    if (waits_for_preferred(group, resources, now)) return;
    const auto placement = choose(group, resources, PlacementCause::created, {});
    const auto preferred = tree.get(path, group::PreferredOwners);
    if (placement.chosen != group.owner && is_in(node_name(tree, placement.chosen), preferred))
      return start_move(group, placement.chosen,
                        fmt::format("the cluster has started; {}", placement.text()));
  }
  Edit edit;
  edit.require_key(path)
      .unset(path, group::ColdStartSince)
      .unset(path, group::ColdStartGeneration)
      .set(path, group::Reason, reason);
  propose(group.name, std::move(edit), "group '" + group.name + "': " + reason);
}

// Returns the nodes that cannot reach a disk or network of the group.
NodeSet GroupScheduler::beyond_reach(const Resources& resources) const {
  const Tree& tree = host_.database();
  NodeSet out;
  for (const auto& record : all_nodes(tree)) {
    const auto missing = tree.get(record.key, node::Unreachable);
    if (std::any_of(missing.begin(), missing.end(), [&](const auto& name) { return is_in(name, resources); }))
      out.add(record.id);
  }
  return out;
}

// Retries a failed group as soon as a node becomes ready, without waiting for RetryPeriodOnFailure. A node
// reports readiness only after two equal samples, which damps a flapping link.
bool GroupScheduler::returns_to_reach(const GroupFacts& group, const Resources& resources) {
  NodeSet& lacked = lacked_[group.name];
  const NodeSet lacks = beyond_reach(resources), back = (lacked - lacks) & host_.members();
  lacked = lacked | lacks;
  if (back.empty()) return false;
  const Tree& tree = host_.database();
  const std::string path = group_path(group.name);
  const std::string why =
      fmt::format("node '{}' is ready for the group again", node_name(tree, back.lowest()));
  Edit edit = no_longer_failed(group);
  for (const auto name : {group::FailoverCount.name, group::FailoverSince.name})
    if (tree.find_value(path, name) != nullptr) edit.unset(path, name);
  const Placement elsewhere =
      lacks.contains(group.owner)
          ? choose(group, resources, PlacementCause::resource_failure, NodeSet::of(group.owner))
          : Placement();
  if (!elsewhere.chosen.is_none()) {
    start_move(group, elsewhere.chosen, why, std::move(edit));
    return true;
  }
  try_again(group, std::move(edit), ": " + why);
  return true;
}

// This is committed before the node's `Joins`, so its executor never starts such a group.
void GroupScheduler::obey_cold_start() {
  if (!std::exchange(cold_, false)) return;
  const Tree& tree = host_.database();
  for (const auto& name : tree.children("groups")) {
    const std::string path = group_path(name);
    const GroupFacts group = failover::read_group(tree, name);
    if (in_maintenance(tree, group.owner)) continue;  // the group is still running
    const auto resources = tree.resources_of(name);
    const bool stays_offline =
        tree.get(path, group::ColdStartSetting) == 1 || tree.get(path, group::Priority) == 0;
    Edit edit;
    if (stays_offline && failover::wanted_online(tree, group, resources)) {
      edit.set(path, group::PersistentState, false)
          .set(path, group::Reason, "the cluster started, and this group does not start by itself");
      for (const auto& resource : resources)
        if (tree.get(resource_path(resource), resource::PersistentState))
          edit.unset(resource_path(resource), resource::PersistentState);
    }
    if (!tree.get(path, group::PreferredOwners).empty())
      edit.set(path, group::ColdStartSince, host_.wall_time_ms())
          .set(path, group::ColdStartGeneration, group.generation);
    if (!edit.empty())
      propose(name, std::move(edit.require_key(path)),
              fmt::format("prepare group '{}' for the start of the cluster", name));
  }
}

}  // namespace holdfast::core
