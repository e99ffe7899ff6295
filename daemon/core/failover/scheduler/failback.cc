// Moves a group back to a preferred node that has returned. This happens only in the failback window, and at
// most failback_attempts_max times per FailoverPeriod.
#include "core/failover/placement/policy.h"
#include "core/failover/scheduler/group_scheduler.h"
#include "model/properties/bounds.h"
#include "model/properties/fields.h"
#include "model/state/group_state.h"
#include "model/time/local_time.h"
#include "model/time/wall_time.h"

namespace holdfast::core {

using failover::GroupFacts;

namespace {
constexpr uint64_t quarter_ms = hour_ms / 4;  // Every time zone is offset by whole quarters of an hour.

// A node that has rejoined gets another chance to run related groups, and its own instances.
void forget_failures(const Tree::Key& key, const std::string& path, NodeSet returned, Edit* edit) {
  if (const NodeSet failed_on(key.get(group::FailedOn)); !(failed_on & returned).empty())
    edit->require_key(path).set(path, group::FailedOn, (failed_on - returned).bits());
  if (key.get(group::Failed) && key.find(group::InstanceOf) != nullptr &&
      returned.contains(NodeId{key.get(group::Owner)}) && key.find(group::StuckGeneration) == nullptr)
    for (const auto name : Names{group::Failed, group::FailedSince, group::Reason}) edit->unset(path, name);
}
}  // namespace

// The node must have been a member for FailbackDelay, and at least for the settling time.
bool GroupScheduler::has_settled(const std::string& group, NodeId node, Instant now) {
  const auto since = member_since_.find(node);
  const uint64_t delay_s = host_.database().get(group_path(group), group::FailbackDelay);
  const Duration settled = std::max(failback_settled_after, Duration::seconds(static_cast<int64_t>(delay_s)));
  const Instant ready = since == member_since_.end() ? now : since->second + settled;
  if (now < ready) wake(ready);
  return now >= ready;
}

// The node must also be heard on every network, and have no placement penalty.
bool GroupScheduler::may_fail_back(const std::string& group, NodeId to, const Resources& resources,
                                   Instant now) {
  if (!has_settled(group, to, now)) return false;
  const auto question = placement_snapshot().question(group, resources, PlacementCause::manual, {});
  const bool welcome = std::any_of(question.nodes.begin(), question.nodes.end(),
                                   [&](const auto& n) { return n.id == to && n.welcome(); });
  if (welcome && host_.sound(to)) return true;
  wake(now + failback_recheck_after);
  return false;
}

// Each incarnation of a node counts once. The database keeps the result for the next quorum owner.
void GroupScheduler::record_returns() {
  if (recording_returns_) return;
  const Tree& tree = host_.database();
  Edit edit;
  NodeSet returned;
  for (const NodeId id : host_.members()) {
    const std::string path = node_path(id);
    const Tree::Key& key = tree.key(path);
    if (key.get(node::ReturnedJoins) == key.get(node::Joins)) continue;
    edit.require_equal(path, node::Joins, key.get(node::Joins))
        .set(path, node::ReturnedJoins, key.get(node::Joins));
    // After an upgrade, the value is also missing for members that never left.
    if (key.find(node::ReturnedJoins) != nullptr || joined_.contains(id)) returned.add(id);
  }
  if (edit.empty()) return;
  tree.visit_children("groups", [&](std::string_view child, const Tree::Key& key) {
    const std::string name(child);
    forget_failures(key, group_path(name), returned, &edit);
    const NodeId at{key.number(group::MoveTo, key.get(group::Owner))};
    failover::set_failback_nodes(tree, name, failover::failback_nodes(tree, name) | returned,
                                 host_.members().contains(at) ? at : NodeId(), &edit);
  });
  recording_returns_ = true;
  host_.propose(edit.done(), "record the return of nodes for failback", [this](const Status&) {
    recording_returns_ = false;
    wake_at_ = Instant{1};
  });
}

void GroupScheduler::evaluate_failback(const GroupFacts& group, const Resources& resources, Instant now) {
  const Tree& tree = host_.database();
  const std::string path = group_path(group.name);
  const NodeSet returned = failover::failback_nodes(tree, group.name);
  Edit edit;
  failover::set_failback_nodes(tree, group.name, returned, group.owner, &edit);
  if (!edit.empty())
    return propose(group.name, std::move(edit),
                   fmt::format("update the pending failback of group '{}'", group.name));

  const uint64_t wall_ms = host_.wall_time_ms();
  uint64_t since = tree.get(path, group::FailbackSince), count = tree.get(path, group::FailbackCount);
  const uint64_t period_ms = tree.get(path, group::FailoverPeriod) * hour_ms;
  if (!within_span(since, period_ms, wall_ms)) since = wall_ms, count = 0;
  if (failover::failback_limit_reached(tree.key(path), wall_ms))
    return wake(now + until_wall_time(since + period_ms, wall_ms));

  const bool at_rest = failover::wanted_online(tree, group, resources)
                           ? failover::runs_as_wanted(tree, group, host_.members(), wall_ms)
                           : failover::is_stopped(tree, resources, host_.members());
  if ((returned & host_.members()).empty() || !at_rest) return;
  if (!failover::in_failback_window(tree, path, wall_ms))
    return wake(now + Duration::milliseconds(static_cast<int64_t>(quarter_ms - wall_ms % quarter_ms)));
  for (const auto& name : tree.get(path, group::PreferredOwners)) {
    const NodeId to = node_named(tree, name);
    if (!returned.contains(to) || !placement_snapshot().fitness(to, resources).ok() ||
        !placement_snapshot().relation_fitness(group.name, to).ok())
      continue;
    // Waiting for the best node saves a second move.
    if (!may_fail_back(group.name, to, resources, now)) return;
    failover::set_failback_nodes(tree, group.name, returned, to, &edit);
    edit.set(path, group::FailbackCount, count + 1).set(path, group::FailbackSince, since);
    return start_move(group, to, fmt::format("failback: '{}' is preferred and has returned", name),
                      std::move(edit));
  }
}

}  // namespace holdfast::core
