// Moves a group whose owner fails a connectivity check to a node that has confirmed a better result. These
// moves do not count against FailoverThreshold, because the nodes damp their reports.
#include "core/failover/placement/policy.h"
#include "core/failover/scheduler/group_scheduler.h"
#include "model/codes/codes.h"
#include "model/properties/bounds.h"
#include "model/properties/fields.h"

namespace holdfast::core {

// The nodes that a group has tried matter only while the same problem lasts.
void GroupScheduler::forget_connectivity_attempt(const std::string& group, Instant now) {
  const auto attempt = connectivity_attempts_.find(group);
  if (attempt != connectivity_attempts_.end() &&
      (now >= attempt->second.until ||
       placement_snapshot().connectivity(group, attempt->second.from).current_severity == 0))
    connectivity_attempts_.erase(attempt);
}

// Returns true if it has proposed a move.
bool GroupScheduler::moves_for_connectivity(const failover::GroupFacts& group, const Resources& resources,
                                            Instant now) {
  const Tree& tree = host_.database();
  if (tree.find_value(node_path(group.owner), node::ConnectivityProblems) == nullptr) return false;
  const GroupConnectivity here = placement_snapshot().connectivity(group.name, group.owner);
  if (here.current_severity == 0 || !failover::connectivity_move_problem(tree, group, resources).empty())
    return false;

  ConnectivityAttempt attempt{.from = group.owner};
  if (const auto last = connectivity_attempts_.find(group.name);
      last != connectivity_attempts_.end() && last->second.from == group.owner)
    attempt = last->second;
  if (!attempt.to.is_none() && attempt.generation != group.generation) attempt.tried.add(attempt.to);
  const Placement placement =
      choose(group, resources, PlacementCause::connectivity, attempt.tried | NodeSet::of(group.owner));
  if (placement.chosen.is_none()) {
    question_.clear();
    if (!attempt.tried.empty()) wake(attempt.until);
    wake(failover::next_veto_check(tree, resources, host_.wall_time_ms(), now));
    dirty_groups_.add(group.name);
    return false;
  }
  attempt.generation = group.generation;
  attempt.to = placement.chosen;
  attempt.until = now + connectivity_retry_after;
  connectivity_attempts_[group.name] = attempt;

  Edit edit;
  set_owner_cause(edit, group, owner_cause::connectivity);
  failover::set_failback_nodes(tree, group.name,
                               failover::failback_nodes(tree, group.name) | NodeSet::of(group.owner),
                               placement.chosen, &edit);
  start_move(group, placement.chosen,
             fmt::format("node '{}' has poor connectivity ({}); {}", node_name(tree, group.owner), here.why,
                         placement.text()),
             std::move(edit));
  return true;
}

}  // namespace holdfast::core
