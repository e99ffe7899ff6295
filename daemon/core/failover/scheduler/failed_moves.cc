// A planned move that fails goes back. See model/state/supervised.h.
#include "core/failover/placement/policy.h"
#include "core/failover/scheduler/group_scheduler.h"
#include "model/codes/codes.h"
#include "model/properties/fields.h"
#include "model/state/group_state.h"
#include "model/state/nodes.h"
#include "model/state/supervised.h"

namespace holdfast::core {

// Called for each change of owner.
void GroupScheduler::supervise_move(Edit& edit, const failover::GroupFacts& group, NodeId to,
                                    bool planned) const {
  const Tree& tree = host_.database();
  const std::string path = group_path(group.name);
  if (!group.return_to.is_none() && group.move_failed_on.contains(group.owner)) {
    // MoveFailedOn stays after the return, so that a drain does not try those nodes again.
    if (to != group.return_to && failover::supervises_changes(tree, to))
      edit.set(path, group::ReturnGeneration, group.generation + 1);
    return;
  }
  for (const auto name : Names{group::MoveFailedOn, group::MoveFailure, group::FailedBeforeMove})
    if (tree.find_value(path, name) != nullptr) edit.unset(path, name);
  if (!planned || to == group.owner || group.failed || !failover::supervises_changes(tree, to)) return;

  const auto resources = tree.resources_of(group.name);
  std::vector<std::string> failed;
  bool has_run = false;
  for (const auto& name : resources) {
    has_run = has_run || tree.get(resource_path(name), resource::StateGeneration) == group.generation;
    const bool never_ran = failover::is_unproven(tree, name) &&
                           tree.find_value(resource_path(name), resource::OnlineMs) == nullptr;
    if (never_ran || resource_state(tree, name) == ResourceState::failed) failed.push_back(name);
  }
  if (!has_run || !failover::wanted_online(tree, group, resources)) return;
  edit.set(path, group::ReturnTo, group.owner.value).set(path, group::ReturnGeneration, group.generation + 1);
  if (!failed.empty()) edit.set(path, group::FailedBeforeMove, failed);
}

// A paused or draining node takes its group back. A node that is shutting down does not.
bool GroupScheduler::may_return(const failover::GroupFacts& group, const Resources& resources) {
  const Tree& tree = host_.database();
  const NodeId origin = group.return_to;
  if (!host_.members().contains(origin) || !tree.exists(node_path(origin)) ||
      tree.get(node_path(origin), node::Stopping))
    return false;
  if (!placement_snapshot().relation_fitness(group.name, origin).ok()) return false;
  const auto question = placement_snapshot().question(group.name, resources, PlacementCause::manual, {});
  for (const auto& node : question.nodes)
    if (node.id == origin && node.neighbour && question.enforced) return false;
  return failover::permission_to_start(tree, resources, origin, host_.wall_time_ms()).ok();
}

// None of these moves counts against FailoverThreshold. Each node is tried once, so the moves come to an end.
void GroupScheduler::evaluate_failed_move(const failover::GroupFacts& group, const Resources& resources) {
  const Tree& tree = host_.database();
  const std::string path = group_path(group.name);
  const NodeSet tried = group.move_failed_on | NodeSet::of(group.owner);
  NodeId to = may_return(group, resources) ? group.return_to : NodeId();
  if (to.is_none() || tree.get(node_path(to), node::Draining))
    if (const NodeId other = choose(group, resources, PlacementCause::drain, tried).chosen; !other.is_none())
      to = other;

  const std::string failure =
      fmt::format("could not start on '{}': {}", node_name(tree, group.owner), tree.get(path, group::Reason));
  Edit edit;
  edit.require_equal(path, group::FailoverRequested, group.generation)
      .set(path, group::MoveFailedOn, tried.bits())
      .set(path, group::MoveFailure, failure);
  if (to.is_none()) {  // the owner now applies the ordinary failure policy
    edit.unset(path, group::ReturnTo).unset(path, group::FailoverRequested);
    return propose(group.name, std::move(edit), fmt::format("group '{}' {}", group.name, failure));
  }
  set_owner_cause(edit, group, owner_cause::resource);
  record_failure(edit, group);
  start_move(group, to, failure, std::move(edit));
}

}  // namespace holdfast::core
