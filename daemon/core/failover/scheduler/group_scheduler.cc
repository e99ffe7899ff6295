#include "core/failover/scheduler/group_scheduler.h"

#include <algorithm>

#include "base/assert.h"
#include "core/failover/placement/history.h"
#include "core/failover/placement/placement_text.h"
#include "core/failover/placement/policy.h"
#include "model/codes/codes.h"
#include "model/fencing/resets.h"
#include "model/properties/bounds.h"
#include "model/properties/fields.h"
#include "model/relations/parallel.h"
#include "model/state/group_state.h"
#include "model/state/left.h"
#include "model/state/node_maintenance.h"
#include "model/time/wall_time.h"

namespace holdfast::core {

using failover::GroupFacts;

namespace {

// Adds the precondition that the value stays unchanged.
void rely_on(Edit& edit, const Tree& tree, const std::string& path, std::string_view name) {
  if (const Value* value = tree.find_value(path, name))
    edit.require_equal(path, name, *value);
  else
    edit.require_unset(path, name);
}

}  // namespace

// Earlier proposals may be lost or late. Their preconditions make that safe.
void GroupScheduler::on_view(NodeSet previous, NodeSet removed, NodeSet members, Instant now) {
  look_again();
  busy_.clear();
  planned_.clear();
  remarks_.clear();
  const bool here_before = previous.contains(host_.self());
  if (!here_before) member_since_.clear();
  for (NodeId id : removed) member_since_.erase(id);
  for (NodeId id : members) member_since_.emplace(id, now);
  if (!here_before) departures_.clear();
  for (auto& [id, departure] : departures_) departure.proposed = false;
  for (NodeId id : removed) departures_[id] = {};
  if (!here_before && members == NodeSet::of(host_.self())) cold_ = true;
  recording_returns_ = false;
  arrivals_until_ = {};
  joined_ = joined_ | (here_before ? members - (previous - removed) : NodeSet::of(host_.self()));
}

void GroupScheduler::on_committed(const std::vector<ChangeNotice>& notices, Instant now) {
  dirty_groups_.add_changed(host_.database(), notices);
  for (const auto& notice : notices) {
    if (notice.kind != ChangeNotice::Kind::key_deleted || parent_path(notice.key) != "groups") continue;
    const std::string group = notice.key.substr(notice.key.find('/') + 1);
    lacked_.erase(group);
    remarks_.erase(group);
    connectivity_attempts_.erase(group);
  }
  // The end of a drain or of poor connectivity counts as a return, so FailbackDelay starts again.
  for (const auto& notice : notices)
    if ((notice.name == node::Draining || notice.name == node::ConnectivityProblems) &&
        notice.kind == ChangeNotice::Kind::value_deleted)
      for (auto& [id, since] : member_since_)
        if (notice.key == node_path(id)) since = now;
}

size_t GroupScheduler::evaluate(Instant now) {
  wake_at_ = Instant::infinite();
  if (!host_.ready() || !host_.is_locker()) return 0;
  count_departures();
  obey_cold_start();
  if (arrivals_until_.is_never()) arrivals_until_ = now + arrival_max;
  if (now < arrivals_until_ && !host_.arriving().empty()) {
    wake(arrivals_until_);
    return 0;
  }
  record_returns();
  const auto index = dirty_groups_.take(host_.database());
  // Copy the names, because a proposal can be committed at once and change the tree.
  std::vector<std::pair<uint64_t, std::string>> groups;  // by priority
  for (const auto& [group, resources] : index)
    if (const Tree::Key* key = group.empty() ? nullptr : host_.database().find(group_path(group)))
      groups.emplace_back(key->get(group::Priority), group);
  std::stable_sort(groups.begin(), groups.end(),
                   [](const auto& a, const auto& b) { return a.first > b.first; });
  if (!relations().empty())
    std::ranges::stable_sort(groups, {},
                             [&](const auto& entry) { return relations().of(entry.second).depth; });
  for (const auto& [priority, group] : groups)
    evaluate_group(group, failover::resources_in(index, group), now);
  placement_snapshot_.reset();
  propose_instance_changes();
  return groups.size();
}

PlacementSnapshot& GroupScheduler::placement_snapshot() {
  if (!placement_snapshot_) {
    placement_snapshot_.emplace(host_.database(), host_.members(), host_.wall_time_ms(),
                                [this](NodeId id) { return host_.load_of(id); });
    for (const auto& [group, to] : planned_) placement_snapshot_->decided(group, to);
  }
  return *placement_snapshot_;
}

Placement GroupScheduler::choose(const GroupFacts& group, const Resources& resources, PlacementCause cause,
                                 NodeSet excluded) {
  const PlacementQuestion question = placement_snapshot().question(group.name, resources, cause, excluded);
  question_ = to_text(question);
  return place(question);
}

void GroupScheduler::propose(const std::string& group, Edit edit, const std::string& cause) {
  busy_.insert(group);
  host_.propose(edit.done(), cause, [this, group](const Status&) {
    busy_.erase(group);
    planned_.erase(group);
    // Evaluate again at the next event, whether the proposal was committed or refused.
    wake_at_ = Instant{1};
  });
}

void GroupScheduler::remark(const GroupFacts& group, const std::string& reason) {
  const std::string path = group_path(group.name);
  if (host_.database().get(path, group::Reason) == reason || remarks_[group.name] == reason) return;
  remarks_[group.name] = reason;
  Edit edit;
  edit.require_key(path);
  rely_on(edit, host_.database(), path, group::Owner);
  rely_on(edit, host_.database(), path, group::Generation);
  edit.set(path, group::Reason, reason);
  propose(group.name, std::move(edit), reason);
}

// Records why the group gets its next owner.
void GroupScheduler::set_owner_cause(Edit& edit, const GroupFacts& group, const char* cause) {
  edit.set(group_path(group.name), group::OwnerCause, std::string(cause))
      .set(group_path(group.name), group::OwnerCauseGeneration, group.generation + 1);
}

// Every change of owner goes through this function.
void GroupScheduler::change_owner(const GroupFacts& group, NodeId to, const std::string& reason, Edit edit) {
  HOLDFAST_ASSERT(host_.is_locker() && group.exists);
  HOLDFAST_ASSERT(host_.members().contains(to));
  const Tree& tree = host_.database();
  const std::string path = group_path(group.name);
  planned_[group.name] = to;
  placement_snapshot().decided(group.name, to);
  edit.require_key(path).require_key(node_path(to));  // Either key could be deleted concurrently.
  for (const auto name : Names{group::Owner, group::Generation}) rely_on(edit, tree, path, name);  // R1
  edit.set(path, group::Owner, to.value).set(path, group::Generation, group.generation + 1);
  // PreviousOwner always belongs to Generation - 1, because its key is the victim on the disks.
  if (const NodeId last = group.last_owner(); last.is_none())
    edit.unset(path, group::PreviousOwner);
  else
    edit.set(path, group::PreviousOwner, last.value);
  edit.set(path, group::Reason, reason);
  add_to_history(&edit, tree, group.name,
                 {group.generation + 1, host_.wall_time_ms(), group.owner, to, reason,
                  question_.empty() ? tree.get(path, group::MoveQuestion) : question_},
                 dirty_groups_.groups().size());
  for (const auto name : Names{group::MoveTo, group::MoveReason, group::MoveQuestion,
                               group::FailoverRequested, group::ReleasedGeneration, group::StuckGeneration,
                               group::ColdStartSince, group::ColdStartGeneration})
    if (tree.find_value(path, name)) edit.unset(path, name);
  // A failed group gets another chance on another node.
  if (to != group.owner)
    for (const auto name : Names{group::Failed, group::FailedSince})
      if (tree.find_value(path, name)) edit.unset(path, name);
  host_.event("GROUP_OWNER", group.name, node_name(tree, group.owner), node_name(tree, to), reason);
  propose(group.name, std::move(edit),
          fmt::format("assign group '{}' to node '{}': {}", group.name, node_name(tree, to), reason));
}

// Used when the owner has left, or the group never had one.
void GroupScheduler::take_over(const GroupFacts& group, NodeId to, const std::string& reason) {
  HOLDFAST_ASSERT(!host_.members().contains(group.owner));  // R2
  const Tree& tree = host_.database();
  const std::string path = group_path(group.name);
  Edit edit;
  if (!group.owner.is_none()) rely_on(edit, tree, node_path(group.owner), node::Joins);  // R2
  if (!group.last_owner().is_none() && tree.get(path, group::Priority) == 0)
    edit.set(path, group::PersistentState, uint64_t{0});
  supervise_move(edit, group, to, false);
  set_owner_cause(edit, group, group.last_owner().is_none() ? owner_cause::planned : owner_cause::node);
  change_owner(group, to, reason, std::move(edit));
}

// Used when the owner has released the group.
void GroupScheduler::finish_move(const GroupFacts& group, NodeId to, const std::string& reason) {
  HOLDFAST_ASSERT(group.released());  // R2
  Edit edit;
  for (const auto name : Names{group::MoveTo, group::ReleasedGeneration})
    rely_on(edit, host_.database(), group_path(group.name), name);  // R2
  const Tree::Key& key = host_.database().key(group_path(group.name));
  const bool planned = key.get(group::OwnerCauseGeneration) != group.generation + 1;
  supervise_move(edit, group, to, planned || key.get(group::OwnerCause) == owner_cause::connectivity);
  if (planned) set_owner_cause(edit, group, owner_cause::planned);
  change_owner(group, to, reason, std::move(edit));
}

void GroupScheduler::add_move(Edit& edit, const GroupFacts& group, NodeId to, const std::string& reason) {
  HOLDFAST_ASSERT(host_.members().contains(to));
  const Tree& tree = host_.database();
  const std::string path = group_path(group.name);
  placement_snapshot().decided(group.name, to);
  edit.require_key(node_path(to));
  for (const auto name : Names{group::Owner, group::Generation, group::MoveTo})
    rely_on(edit, tree, path, name);
  edit.set(path, group::MoveTo, to.value)
      .set(path, group::MoveReason, reason)
      .set(path, group::Reason, reason);
  if (!question_.empty()) edit.set(path, group::MoveQuestion, question_);
  if (tree.find_value(path, group::FailoverRequested)) edit.unset(path, group::FailoverRequested);
}

void GroupScheduler::start_move(const GroupFacts& group, NodeId to, const std::string& reason, Edit edit) {
  planned_[group.name] = to;
  add_move(edit, group, to, reason);
  propose(
      group.name, std::move(edit),
      fmt::format("move group '{}' to node '{}': {}", group.name, node_name(host_.database(), to), reason));
}

void GroupScheduler::evaluate_group(const std::string& name, const Resources& resources, Instant now) {
  if (busy_.count(name)) return dirty_groups_.add(name);
  const Tree& tree = host_.database();
  const GroupFacts group = failover::read_group(tree, name);
  question_.clear();
  if (!group.failed) lacked_.erase(name);
  forget_connectivity_attempt(name, now);
  const failover::GroupLinks& links = relations().of(name);
  if (relations().contains(name) && failover::is_parallel(tree, name))
    return update_instances(group, resources);
  if (!group.exists || group.maintenance) return;
  // An instance waits for its own node.
  if (!links.definition.empty() &&
      (retires_instance(group, resources) || !host_.members().contains(group.owner)))
    return;
  const bool wanted = failover::wanted_online(tree, group, resources);
  // Without DrainOnShutdown, a stopping node only stops its groups. Other nodes take them after it has left.
  const bool draining =
      tree.get(node_path(group.owner), node::Draining) ||
      (tree.get(node_path(group.owner), node::Stopping) && tree.get("cluster", cluster::DrainOnShutdown));

  if (group.owner.is_none()) {
    if ((!wanted || resources.empty()) && group.move_to.is_none() && links.followers.empty())
      return;  // at rest
    evaluate_without_owner(group, resources, now);
  } else if (!host_.members().contains(group.owner)) {
    if (!in_maintenance(tree, group.owner)) evaluate_without_owner(group, resources, now);
  } else if (!group.move_to.is_none()) {
    evaluate_move(group, resources);
  } else if (group.released()) {
    if (wanted) finish_move(group, group.owner, "the move was cancelled");
  } else if (!group.failover_wanted() && !group.failed && !running_in_maintenance(tree, resources).empty()) {
    return;  // the end of the maintenance puts the group on the agenda again
  } else if (!group.repair.empty() && !tree.get(node_path(group.owner), node::Stopping)) {
    return;  // until the administrator continues
  } else if (group.failover_wanted() && !group.return_to.is_none()) {
    evaluate_failed_move(group, resources);
  } else if (group.failover_wanted() && !draining) {
    evaluate_failover_request(group, resources);
  } else if (failover::awaits_cold_start(tree, group)) {
    evaluate_cold_start(group, resources, now);
  } else if (draining) {
    evaluate_drain(group, resources);
    if (!busy_.contains(name) && group.failover_wanted()) evaluate_failover_request(group, resources);
    if (!busy_.contains(name) && group.failed && wanted && !group.stuck())
      evaluate_failed(group, resources, now);
  } else if ((wanted && moves_for_connectivity(group, resources, now)) ||
             moves_for_relations(group, resources, now)) {
    // The move has been proposed, or the group waits for a related group.
  } else if (group.failed) {
    if (wanted && !group.stuck()) evaluate_failed(group, resources, now);
  } else if (!tree.get(node_path(group.owner), node::Stopping) &&
             failover::is_stopped(tree, resources, host_.members()) &&
             !failover::permission_to_start(tree, resources, group.owner, host_.wall_time_ms()).ok()) {
    evaluate_forbidden(group, resources);
  } else if (!failover::failback_nodes(tree, name).empty()) {
    evaluate_failback(group, resources, now);
  } else {
    return;  // at rest
  }
  wake(failover::next_veto_check(tree, resources, host_.wall_time_ms(), now));
  dirty_groups_.add(name);
}

void GroupScheduler::evaluate_drain(const GroupFacts& group, const Resources& resources) {
  const Tree& tree = host_.database();
  const NodeSet tried = group.move_failed_on;
  auto placement = choose(group, resources, PlacementCause::drain, tried | NodeSet::of(group.owner));
  if (placement.chosen.is_none() && !tried.empty() && tree.get(node_path(group.owner), node::Stopping))
    placement = choose(group, resources, PlacementCause::drain, NodeSet::of(group.owner));
  if (placement.chosen.is_none()) return;
  Edit edit;
  // The group may fail back after `node resume`.
  if (tree.get(node_path(group.owner), node::Draining))
    failover::set_failback_nodes(tree, group.name,
                                 failover::failback_nodes(tree, group.name) | NodeSet::of(group.owner),
                                 placement.chosen, &edit);
  start_move(group, placement.chosen,
             fmt::format("node '{}' is being drained; {}", node_name(tree, group.owner), placement.text()),
             std::move(edit));
}

void GroupScheduler::evaluate_forbidden(const GroupFacts& group, const Resources& resources) {
  const auto placement = choose(group, resources, PlacementCause::created, {});
  const std::string reason = fmt::format("the group may not start on '{}'; {}",
                                         node_name(host_.database(), group.owner), placement.text());
  if (placement.chosen.is_none())
    remark(group, reason);
  else
    start_move(group, placement.chosen, reason);
}

void GroupScheduler::evaluate_without_owner(const GroupFacts& group, const Resources& resources,
                                            Instant now) {
  const Tree& tree = host_.database();
  const bool never = group.last_owner().is_none();
  std::string why = never ? ""
                    : group.owner.is_none()
                        ? "its node was evicted; "
                        : fmt::format("node '{}' left the cluster; ", node_name(tree, group.owner));
  if (const std::string readiness_problem = may_still_run(group, resources); !readiness_problem.empty()) {
    wake(now + terminate_again_after);  // The node's heartbeats may have changed by then.
    return remark(group, why + readiness_problem);
  }
  if (!group.move_to.is_none() && placement_snapshot().fitness(group.move_to, resources).ok() &&
      placement_snapshot().relation_fitness(group.name, group.move_to).ok()) {
    take_over(
        group, group.move_to,
        never ? fmt::format("an administrator chose '{}'", node_name(tree, group.move_to))
              : fmt::format("{}the group was already moving to '{}'", why, node_name(tree, group.move_to)));
    return;
  }
  if (waits_for_preferred(group, resources, now)) return;
  const bool from_top = never || failover::awaits_cold_start(tree, group);
  auto placement = choose(group, resources, from_top ? PlacementCause::created : PlacementCause::node_failure,
                          never ? NodeSet() : NodeSet::of(group.last_owner()));
  if (!placement.chosen.is_none()) return take_over(group, placement.chosen, why + placement.text());
  // A destination that a relation forbids would keep displacing the groups there.
  if (!group.move_to.is_none())
    if (const Fitness there = placement_snapshot().relation_fitness(group.name, group.move_to); !there.ok())
      return cancel_move(group, there.text());
  remark(group, why + placement.text());
}

// The departed owner reported a failed stop, and nothing proves that its machine is off. Disk-fenced
// resources can still be taken over.
std::string GroupScheduler::may_still_run(const GroupFacts& group, const Resources& resources) const {
  const Tree& tree = host_.database();
  if (group.owner.is_none() || !tree.exists(node_path(group.owner))) return {};
  if (std::string wait = reset_wait_text(tree, group.name); !wait.empty()) return wait;
  for (const auto& resource : resources)
    if (failover::left_on(host_, resource, group.owner) &&
        !failover::guarded(tree, failover::read_resource(tree, resource)))
      return fmt::format("resource '{}' failed to stop there and may still run. {}", resource,
                         failover::left_remedy(tree, host_.members(), group.owner));
  return {};
}

void GroupScheduler::evaluate_move(const GroupFacts& group, const Resources& resources) {
  const Tree& tree = host_.database();
  const std::string path = group_path(group.name);
  std::string unfit = group.move_to == group.owner
                          ? "the group is already there"
                          : placement_snapshot().fitness(group.move_to, resources).text();
  if (unfit.empty()) unfit = placement_snapshot().relation_fitness(group.name, group.move_to).text();
  const bool returns = group.move_to == group.return_to && group.move_failed_on.contains(group.owner);
  if (unfit.empty() || (returns && may_return(group, resources))) {
    if (group.released())  // R2
      finish_move(group, group.move_to, tree.text(path, group::MoveReason, "moved by an administrator"));
    return;
  }
  cancel_move(group, unfit);
}

void GroupScheduler::cancel_move(const GroupFacts& group, const std::string& cause) {
  const Tree& tree = host_.database();
  const std::string path = group_path(group.name);
  const std::string unfit =
      fmt::format("the move to '{}' was cancelled: {}", node_name(tree, group.move_to), cause);
  Edit edit;
  rely_on(edit, tree, path, group::MoveTo);
  edit.unset(path, group::MoveTo)
      .unset(path, group::MoveReason)
      .unset(path, group::MoveQuestion)
      .unset(path, group::OwnerCauseGeneration)
      .set(path, group::Reason, unfit);
  propose(group.name, std::move(edit), "group '" + group.name + "': " + unfit);
}

void GroupScheduler::evaluate_failed(const GroupFacts& group, const Resources& resources, Instant now) {
  const Tree& tree = host_.database();
  const std::string path = group_path(group.name);
  const uint64_t since = tree.get(path, group::FailedSince);
  uint64_t retry = infinite;
  for (const auto& r : resources) {
    const auto facts = failover::read_resource(tree, r);
    if (facts.restart_action != 0) retry = std::min(retry, facts.retry_period_ms);
  }
  if (since == 0 || retry == infinite || returns_to_reach(group, resources)) return;
  if (within_span(since, retry, host_.wall_time_ms())) {
    wake(now + until_wall_time(since + retry, host_.wall_time_ms()));
    return;
  }
  try_again(group, no_longer_failed(group), " after RetryPeriodOnFailure");
}

Edit GroupScheduler::no_longer_failed(const GroupFacts& group) const {
  const std::string path = group_path(group.name);
  Edit edit;
  for (const auto name : Names{group::Generation, group::Failed, group::FailedSince})
    rely_on(edit, host_.database(), path, name);
  return std::move(edit.unset(path, group::Failed).unset(path, group::FailedSince));
}

void GroupScheduler::try_again(const GroupFacts& group, Edit edit, const std::string& why) {
  edit.set(group_path(group.name), group::Reason, "tried again" + why);
  propose(group.name, std::move(edit), fmt::format("group '{}' is tried again{}", group.name, why));
}

void GroupScheduler::evaluate_failover_request(const GroupFacts& group, const Resources& resources) {
  const Tree& tree = host_.database();
  const std::string path = group_path(group.name);
  const uint64_t threshold_set = tree.get(path, group::FailoverThreshold);
  const uint64_t nodes = static_cast<uint64_t>(node_ids(tree).size());
  const uint64_t threshold = threshold_set == infinite ? std::max<uint64_t>(2, nodes) - 1 : threshold_set;
  const uint64_t period_ms = tree.get(path, group::FailoverPeriod) * hour_ms;
  uint64_t since = tree.get(path, group::FailoverSince);
  uint64_t count = tree.get(path, group::FailoverCount);
  if (!within_span(since, period_ms, host_.wall_time_ms())) since = host_.wall_time_ms(), count = 0;
  const GroupFacts leader = failover::read_group(tree, relations().placed_with(group.name));
  const bool moves_leader = leader.name != group.name && leader.owner == group.owner && !leader.moving();
  if (moves_leader && (busy_.contains(leader.name) || leader.released())) return;
  auto placement = moves_leader
                       ? choose_with_leader(group, leader)
                       : choose(group, resources, PlacementCause::resource_failure, NodeSet::of(group.owner));
  const std::string cause = tree.text(path, group::Reason, "a resource failed");
  Edit edit;
  rely_on(edit, tree, path, group::FailoverRequested);
  std::string why;
  if (count >= threshold)
    why = fmt::format("the group failed over {} times within FailoverPeriod (FailoverThreshold {})", count,
                      threshold);
  else if (placement.chosen.is_none())
    why = placement.verdicts.empty() ? fmt::format("group '{}' cannot move now (SameNodeAs)", leader.name)
                                     : placement.text();
  if (why.empty()) {
    edit.set(path, group::FailoverCount, count + 1).set(path, group::FailoverSince, since);
    set_owner_cause(edit, group, owner_cause::resource);
    record_failure(edit, leader.owner == group.owner ? leader : group);
    if (moves_leader)
      add_move(edit, leader, placement.chosen,
               fmt::format("group '{}' runs with this group (SameNodeAs), and has failed on '{}'; {}",
                           group.name, node_name(tree, group.owner), placement.text()));
    start_move(group, placement.chosen,
               fmt::format("{} on '{}'; {}", cause, node_name(tree, group.owner), placement.text()),
               std::move(edit));
    return;
  }
  edit.unset(path, group::FailoverRequested)
      .set(path, group::Failed, uint64_t{1})
      .set(path, group::FailedSince, host_.wall_time_ms())
      .set(path, group::Reason,
           fmt::format("failed on '{}': {}; {}", node_name(tree, group.owner), cause, why));
  host_.event("GROUP_STATE", group.name, "", "Failed", cause + "; " + why);
  propose(group.name, std::move(edit), fmt::format("group '{}' has failed: {}; {}", group.name, cause, why));
}

}  // namespace holdfast::core
