// Moves that restore the relations between groups. A group that gives way never moves the group that it
// names, and the relations have no cycles. These moves therefore come to an end. The exception is a leader,
// which moves for its followers. FailedOn and FailoverThreshold limit those moves.
#include "core/failover/placement/placement_text.h"
#include "core/failover/placement/policy.h"
#include "core/failover/placement/relation_state.h"
#include "core/failover/scheduler/group_scheduler.h"
#include "model/codes/codes.h"
#include "model/properties/bounds.h"
#include "model/properties/fields.h"
#include "model/state/group_state.h"
#include "model/time/wall_time.h"

namespace holdfast::core {

using failover::GroupFacts;

// Returns true if the group has begun to move, or must stay where it is for now.
bool GroupScheduler::moves_for_relations(const GroupFacts& group, const Resources& resources, Instant now) {
  const Tree& tree = host_.database();
  const failover::GroupLinks& links = relations().of(group.name);
  if (!relations().contains(group.name) || !links.definition.empty() || group.stuck() ||
      tree.get(node_path(group.owner), node::Stopping))
    return false;
  if (leaves_unfit_owner(group, resources)) return true;
  if (!links.leader.empty() || !can_move_with_followers(group)) return false;
  return makes_room_for_follower(group, resources, now) || separates(group, resources, now);
}

bool GroupScheduler::leaves_unfit_owner(const GroupFacts& group, const Resources& resources) {
  const Tree& tree = host_.database();
  if (relations().of(group.name).leader.empty() && !failover::should_run(tree, group.name)) return false;
  const Fitness here = placement_snapshot().relation_fitness(group.name, group.owner);
  if (here.ok()) return false;
  const Placement placement = choose(group, resources, PlacementCause::relation, {});
  if (placement.chosen.is_none()) {
    question_.clear();
    dirty_groups_.add(group.name);
    return false;
  }
  Edit edit;
  if (here.unfit == Unfit::no_instance && derive_group_state(tree, here.detail) == GroupState::failed)
    set_owner_cause(edit, group, owner_cause::resource);
  start_move(group, placement.chosen,
             fmt::format("node '{}' {}; {}", node_name(tree, group.owner), here.text(), placement.text()),
             std::move(edit));
  return true;
}

bool GroupScheduler::can_move_with_followers(const GroupFacts& leader) const {
  const Tree& tree = host_.database();
  const auto stays = [&](const std::string& name) {
    return failover::cannot_be_stopped(tree, name, host_.members()) ||
           !failover::read_group(tree, name).repair.empty();
  };
  return !leader.maintenance && !stays(leader.name) &&
         std::ranges::none_of(relations().of(leader.name).followers, stays);
}

// Only a node that is ready for all followers is worth the outage of the leader.
bool GroupScheduler::makes_room_for_follower(const GroupFacts& group, const Resources& resources,
                                             Instant now) {
  const Tree& tree = host_.database();
  const std::string follower = placement_snapshot().stranded_follower(group.name, group.owner);
  if (follower.empty() || group.failed) return false;
  const Placement placement = choose_among(group, resources, now, [](const CandidateNode& node) {
    return node.stops_group.empty() && node.out_of_reach.empty() && node.connectivity == 0;
  });
  if (placement.chosen.is_none()) return false;
  start_move(group, placement.chosen,
             fmt::format("group '{}' runs with this group (SameNodeAs), and cannot run on '{}'; {}", follower,
                         node_name(tree, group.owner), placement.text()));
  return true;
}

// The group stays until its neighbour is online, because the neighbour may need its state. SAP's enqueue
// server reads the lock table from the replication server in this way.
bool GroupScheduler::separates(const GroupFacts& group, const Resources& resources, Instant now) {
  const Tree& tree = host_.database();
  if (!failover::should_run(tree, group.name)) return false;
  std::string neighbour;
  for (const auto& name : relations().of(group.name).avoids) {
    if (placement_snapshot().node_of(name) != group.owner || !failover::should_run(tree, name)) continue;
    const GroupFacts other = failover::read_group(tree, name);
    const bool arrived = other.owner == group.owner &&
                         failover::runs_as_wanted(tree, other, host_.members(), host_.wall_time_ms());
    if (arrived)
      neighbour = name;
    else if (failover::lasting_stop_cause(tree, name, host_.members()).empty())
      return true;
  }
  if (neighbour.empty()) return false;
  const Placement placement = choose_among(group, resources, now, [&](const CandidateNode& node) {
    return node.welcome() && has_settled(group.name, node.id, now) && host_.sound(node.id);
  });
  if (placement.chosen.is_none()) return false;
  start_move(group, placement.chosen,
             fmt::format("group '{}' is online on '{}' (PreferApartFrom); {}", neighbour,
                         node_name(tree, group.owner), placement.text()));
  return true;
}

// Places a group that could also stay. Without a suitable node, the group is evaluated again later.
Placement GroupScheduler::choose_among(const GroupFacts& group, const Resources& resources, Instant now,
                                       const std::function<bool(const CandidateNode&)>& is_suitable) {
  const NodeSet failed_on = failover::recent_failures(host_.database(), group.name, host_.wall_time_ms());
  PlacementQuestion question = placement_snapshot().question(group.name, resources, PlacementCause::relation,
                                                             NodeSet::of(group.owner));
  for (auto& node : question.nodes) {
    if (!node.fitness.ok()) continue;
    wake(now + failback_recheck_after);
    if (failed_on.contains(node.id))
      node.fitness = {Unfit::failed_before, {}};
    else if (!is_suitable(node))
      node.fitness = {Unfit::unsuitable, {}};
  }
  Placement placement = place(question);
  if (placement.chosen.is_none())
    dirty_groups_.add(group.name);
  else
    question_ = to_text(question);
  return placement;
}

// Called when the group leaves its owner after a failure.
void GroupScheduler::record_failure(Edit& edit, const GroupFacts& group) const {
  if (!relations().contains(group.name)) return;
  const NodeSet nodes = failover::recent_failures(host_.database(), group.name, host_.wall_time_ms()) |
                        NodeSet::of(group.owner);
  edit.set(group_path(group.name), group::FailedOn, nodes.bits())
      .set(group_path(group.name), group::FailedOnSince, host_.wall_time_ms());
}

// A follower can fail over only together with its leader. For the leader, this is a planned move. Returns no
// node if the leader cannot move.
Placement GroupScheduler::choose_with_leader(const GroupFacts& follower, const GroupFacts& leader) {
  if (!can_move_with_followers(leader)) return {};
  const PlacementQuestion question = placement_snapshot().joint_question(
      follower.name, PlacementCause::resource_failure, NodeSet::of(leader.owner));
  question_ = to_text(question);
  return place(question);
}

}  // namespace holdfast::core
