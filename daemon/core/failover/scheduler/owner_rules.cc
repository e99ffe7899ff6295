// The rules that give a group an owner on which it may run.
#include "base/assert.h"
#include "core/failover/placement/history.h"
#include "core/failover/placement/relation_state.h"
#include "core/failover/scheduler/rules.h"
#include "model/codes/codes.h"
#include "model/fencing/resets.h"
#include "model/properties/bounds.h"
#include "model/state/group_state.h"
#include "model/state/left.h"
#include "model/state/node_maintenance.h"
#include "model/state/retries.h"
#include "model/state/supervised.h"
#include "proto/published.h"

namespace holdfast::core::rules {
namespace {

// Notes where the group returns if it fails after a planned move. See model/state/supervised.h.
void supervise_move(Subject& s, NodeId to, bool is_planned) {
  const auto leader = failover::read_group(s.tree, s.now.relations().placed_with(s.group.name));
  const bool has_failed_here = leader.move_failed_on.contains(s.group.owner);
  if (!s.group.return_to.is_none() && has_failed_here) {
    if (to != s.group.return_to && failover::supervises_changes(s.tree, to))
      s.edit.set(s.path, group::ReturnGeneration, s.group.generation + 1);
    return;
  }
  // While poor connectivity lasts, the group must not try the same nodes again.
  if (!is_planned || s.key.get(group::OwnerCause) != owner_cause::connectivity ||
      s.group.move_failed_on.contains(to))
    failover::forget_failed_move(s.tree, s.group.name, &s.edit);
  s.drop({group::FailedBeforeMove});
  if (!s.links.leader.empty())
    is_planned = is_planned && !has_failed_here && failover::has_run(s.tree, s.group.name) &&
                 (!leader.return_to.is_none() || failover::is_move_planned(s.tree, leader));
  if (!is_planned || to == s.group.owner || !failover::supervises_changes(s.tree, to)) return;

  std::vector<std::string> failed;
  // Poor connectivity can move a unit on before it has started.
  bool has_started = s.tree.get(group_path(leader.name), group::OwnerCause) == owner_cause::connectivity;
  for (const auto& name : s.resources) {
    const Tree::Key& key = s.tree.key(resource_path(name));
    has_started = has_started || key.get(resource::StateGeneration) == s.group.generation;
    const bool never_ran = failover::is_unproven(s.tree, name) && key.find(resource::OnlineMs) == nullptr;
    if (never_ran || resource_state(s.tree, name) == ResourceState::failed ||
        failover::is_kept_down(s.tree, s.group, name))
      failed.push_back(name);
  }
  if (!has_started || !s.is_wanted) return;
  s.edit.set(s.path, group::ReturnTo, s.group.owner.value)
      .set(s.path, group::ReturnGeneration, s.group.generation + 1);
  if (!failed.empty()) s.edit.set(s.path, group::FailedBeforeMove, failed);
}

// Every change of owner goes through this function.
bool change_owner(Subject& s, NodeId to, const std::string& cause, const std::string& reason,
                  const std::string& question) {
  HOLDFAST_ASSERT(s.now.members.contains(to));
  HOLDFAST_ASSERT(s.group.released() || !s.now.members.contains(s.group.owner));  // G2
  s.edit.require_key(node_path(to));
  s.rely_on(s.path, {group::Owner, group::Generation});  // G1
  s.edit.set(s.path, group::Owner, to.value).set(s.path, group::Generation, s.group.generation + 1);
  // PreviousOwner always belongs to Generation - 1, because its key is the victim on the disks.
  if (const NodeId last = s.group.last_owner(); last.is_none())
    s.edit.unset(s.path, group::PreviousOwner);
  else
    s.edit.set(s.path, group::PreviousOwner, last.value);
  s.edit.set(s.path, group::Reason, reason);
  add_to_history(&s.edit, s.tree, s.group.name,
                 {s.group.generation + 1, s.now.wall_ms, s.group.owner, to, reason,
                  question.empty() ? s.key.get(group::MoveQuestion) : question, cause},
                 s.now.snapshot().group_count());
  s.drop({group::MoveTo, group::MoveReason, group::MoveQuestion, group::FailoverRequested,
          group::ReleasedGeneration, group::StuckGeneration, group::ColdStartSince,
          group::ColdStartGeneration});
  // A failed group gets another chance on another node.
  if (to != s.group.owner) s.drop({group::Failed, group::FailedSince});
  s.decision.destinations[s.group.name] = to;
  s.decision.event = {"GROUP_OWNER", s.owner_name(), node_name(s.tree, to), reason};
  return s.propose(
      fmt::format("assign group '{}' to node '{}': {}", s.group.name, node_name(s.tree, to), reason));
}

bool take_over(Subject& s, const Admission& admission, const std::string& reason) {
  const bool is_first = s.group.last_owner().is_none();
  if (!s.group.owner.is_none()) s.rely_on(node_path(s.group.owner), {node::Joins});  // G2
  if (!is_first && s.key.get(group::Priority) == 0) {
    s.edit.set(s.path, group::PersistentState, uint64_t{0});
    for (const auto& name : s.resources)  // after `resource online`
      if (const std::string path = resource_path(name); s.tree.number(path, resource::PersistentState) != 0)
        s.edit.require_key(path).unset(path, resource::PersistentState);
  }
  supervise_move(s, admission.to, false);
  const char* cause = is_first ? owner_cause::planned : owner_cause::node;
  s.set_owner_cause(cause);
  return change_owner(s, admission.to, cause, reason, admission.question);
}

bool finish_move(Subject& s, NodeId to, const std::string& reason) {
  s.rely_on(s.path, {group::MoveTo, group::ReleasedGeneration});  // G2
  const bool has_cause = s.key.get(group::OwnerCauseGeneration) == s.group.generation + 1;
  supervise_move(s, to, !has_cause || s.key.get(group::OwnerCause) == owner_cause::connectivity);
  if (!has_cause) s.set_owner_cause(owner_cause::planned);
  return change_owner(s, to, has_cause ? s.key.get(group::OwnerCause) : owner_cause::planned, reason, {});
}

bool cancel_move(Subject& s, const std::string& cause) {
  const std::string reason =
      fmt::format("the move to '{}' was cancelled: {}", node_name(s.tree, s.group.move_to), cause);
  s.rely_on(s.path, {group::MoveTo});
  s.drop({group::MoveTo, group::MoveReason, group::MoveQuestion, group::OwnerCauseGeneration,
          group::ForcedGeneration});
  s.edit.set(s.path, group::Reason, reason);
  return s.propose(fmt::format("group '{}': {}", s.group.name, reason));
}

// The departed owner reported a failed stop, and nothing proves that its machine is off. Disk-fenced
// resources can still be taken over.
std::string may_still_run(const Subject& s) {
  const NodeId owner = s.group.owner;
  if (owner.is_none() || !s.tree.exists(node_path(owner))) return {};
  if (std::string wait = reset_wait_text(s.tree, s.group.name); !wait.empty()) return wait;
  for (const auto& name : s.resources) {
    const bool is_left = failover::is_current_note(s.tree, failover::left_path(name, owner), owner) ||
                         (s.now.reports_left && s.now.reports_left(owner, name));
    if (is_left && !failover::guarded(s.tree, failover::read_resource(s.tree, name)))
      return fmt::format("resource '{}' failed to stop there and may still run. {}", name,
                         failover::left_remedy(s.tree, s.now.members, owner));
  }
  return {};
}

// Nodes boot one after the other, so a group gets ClusterGroupWaitDelay to find a preferred owner.
bool waits_for_preferred(Subject& s) {
  const Duration wait = failover::cold_start_wait(s.tree, s.group, s.now.wall_ms);
  if (wait.ns == 0) return false;
  const auto able = s.now.snapshot().able(s.group.name, s.resources);
  std::string awaited;
  for (const auto& name : s.key.get(group::PreferredOwners)) {
    if (is_in(name, able)) return false;
    const NodeId node = node_named(s.tree, name);
    if (!node.is_none() && !s.now.members.contains(node) && !s.tree.get(node_path(node), node::Paused) &&
        failover::permission_to_start(s.tree, s.resources, node, s.now.wall_ms).ok())
      append_item(awaited, ", ", "'" + name + "'");
  }
  if (awaited.empty()) return false;
  s.check_after(wait);
  return s.remark(fmt::format(
      "the cluster has just started, and the group waits for a preferred owner: {} (ClusterGroupWaitDelay)",
      awaited));
}

}  // namespace

bool replace_absent_owner(Subject& s) {
  const failover::GroupFacts& group = s.group;
  if (s.now.members.contains(group.owner)) return false;
  // An instance waits for its own node.
  if (!s.links.definition.empty() || in_maintenance(s.tree, group.owner)) return true;
  // A group in the middle of a SameNodeAs chain can become the leader, and must then be with its followers.
  const bool needs_owner = (s.is_wanted && !s.resources.empty()) || group.moving() || s.links.is_followed;
  if (group.owner.is_none() && !needs_owner) return true;
  const bool is_first = group.last_owner().is_none();
  const std::string why = is_first ? ""
                          : group.owner.is_none()
                              ? "its node was evicted; "
                              : fmt::format("node '{}' left the cluster; ", s.owner_name());
  if (const std::string danger = may_still_run(s); !danger.empty()) {
    s.check_after(terminate_again_after);  // The node's heartbeats may have changed by then.
    return s.remark(why + danger);
  }
  const std::string destination = node_name(s.tree, group.move_to);
  if (!group.move_to.is_none())
    if (const Admission admission = s.admit(MoveKind::underway, {}, group.move_to))
      return take_over(s, admission,
                       is_first ? fmt::format("an administrator chose '{}'", destination)
                                : fmt::format("{}the group was already moving to '{}'", why, destination));
  if (waits_for_preferred(s)) return true;
  const Admission admission = s.admit(MoveKind::takeover, NodeSet::of(group.last_owner()));
  if (admission) return take_over(s, admission, why + admission.text);
  // The planned move has failed, so even a drained node takes the group back.
  if (!group.return_to.is_none() && s.links.leader.empty())
    if (const Admission back = s.admit(MoveKind::go_back, {}, group.return_to)) {
      take_over(s, back, why + "the group returns after its planned move");
      failover::note_failed_move(group.name,
                                 {group.move_failed_on | NodeSet::of(group.owner),
                                  fmt::format("lost its new node '{}'", s.owner_name()), s.now.wall_ms},
                                 &s.edit);
      return true;
    }
  // A destination that a relation forbids would keep displacing the groups there.
  if (!group.move_to.is_none())
    if (const Fitness there = s.now.snapshot().relation_fitness(group.name, group.move_to); !there.ok())
      return cancel_move(s, fmt::format("node '{}' {}", destination, there.text()));
  return s.remark(why + admission.text);
}

bool continue_move(Subject& s) {
  if (s.group.move_to.is_none())
    return s.group.released() && (!s.is_wanted || finish_move(s, s.group.owner, "the move was cancelled"));
  if (!s.group.moving()) return cancel_move(s, "the group is already there");
  const Admission admission = s.admit(MoveKind::underway, {}, s.group.move_to);
  if (!admission) return cancel_move(s, admission.text);
  if (!s.group.released()) return true;  // G2
  return finish_move(s, admission.to, s.key.text(group::MoveReason, "moved by an administrator"));
}

// An owner of an earlier release may have started the group already.
bool choose_owner_after_cold_start(Subject& s) {
  if (!failover::awaits_cold_start(s.tree, s.group)) return false;
  if (failover::is_stopped(s.tree, s.resources, s.now.members)) {
    if (waits_for_preferred(s)) return true;
    const Admission admission = s.admit(MoveKind::start);
    if (admission.to != s.group.owner &&
        is_in(node_name(s.tree, admission.to), s.key.get(group::PreferredOwners)))
      return s.start_move(admission, "the cluster has started; " + admission.text);
  }
  const std::string reason =
      fmt::format("the cluster has started, and the group stays on '{}'", s.owner_name());
  s.drop({group::ColdStartSince, group::ColdStartGeneration});
  s.edit.set(s.path, group::Reason, reason);
  return s.propose(fmt::format("group '{}': {}", s.group.name, reason));
}

// A group that gives way never moves the group that it names, and the relations have no cycles. These moves
// therefore come to an end.
bool leave_unfit_owner(Subject& s) {
  if (!s.now.relations().contains(s.group.name) || !s.links.definition.empty()) return false;
  if (s.links.leader.empty() && (s.owner_leaves() || !s.now.conditions().takes_room(s.group.name)))
    return false;
  const Fitness here = s.now.snapshot().relation_fitness(s.group.name, s.group.owner);
  if (here.ok()) return false;
  const Admission admission = s.admit(MoveKind::relation);
  if (!admission) return false;
  if (s.group.failover_wanted() ||
      (here.unfit == Unfit::no_instance && derive_group_state(s.tree, here.detail) == GroupState::failed))
    s.set_owner_cause(owner_cause::resource);
  return s.start_move(admission,
                      fmt::format("node '{}' {}; {}", s.owner_name(), here.text(), admission.text));
}

// Without DrainOnShutdown, a stopping node only stops its groups. Other nodes take them after it has left.
bool drain(Subject& s) {
  const bool is_drained = s.owner_key.get(node::Draining), stops = s.owner_key.get(node::Stopping);
  if (!is_drained && !(stops && s.tree.get("cluster", cluster::DrainOnShutdown))) return false;
  const NodeSet here = NodeSet::of(s.group.owner);
  Admission admission = s.admit(MoveKind::drain, s.group.move_failed_on | here);
  if (!admission && stops && !s.group.move_failed_on.empty()) admission = s.admit(MoveKind::drain, here);
  const std::string why = fmt::format("node '{}' is being drained; {}", s.owner_name(), admission.text);
  if (!admission) {
    if (s.links.definition.empty()) s.wait(why);
    return false;
  }
  if (is_drained) s.allow_failback(admission.to);
  return s.start_move(admission, why);
}

// This is a planned move, and no failure. Without a ready node, the owner soon starts the resource in place.
bool leave_overdue_update(Subject& s) {
  const auto overdue = std::ranges::find_if(s.resources, [&](const std::string& name) {
    return resource_state(s.tree, name) == ResourceState::online_pending &&
           published_value(s.tree.get(resource_path(name), resource::Published), published_name::update) ==
               update_phase::overdue;
  });
  if (overdue == s.resources.end() || !s.links.leader.empty() || s.key.get(group::FailoverThreshold) == 0)
    return false;
  const NodeSet unready = s.now.members - nodes_ready_for(s.now, s.group.name);
  const Admission admission =
      s.admit(MoveKind::drain, unready | s.group.move_failed_on | NodeSet::of(s.group.owner));
  if (!admission) return false;
  s.allow_failback(admission.to);
  return s.start_move(
      admission, fmt::format("the package update of '{}' on '{}' has exceeded PackageTimeout; {}", *overdue,
                             s.owner_name(), admission.text));
}

bool find_node_for_start(Subject& s) {
  const std::string ban = s.owner_leaves() ? "" : start_ban(s.now, s.group, s.resources);
  // A group of its class may start first.
  if (s.is_wanted && s.key.find(group::AntiAffinityClassNames) != nullptr &&
      failover::is_stopped(s.tree, s.resources, s.now.members))
    s.wait();
  if (ban.empty()) return false;
  // A leader with nothing to start would take its running followers along.
  const auto runs = [&](const std::string& name) {
    return failover::is_running(s.tree, name, s.now.members);
  };
  if (std::ranges::any_of(s.links.followers, runs) &&
      (!s.is_wanted || failover::wanted_resources(s.tree, s.group).empty() ||
       s.now.conditions().required_down(s.group.name)))
    return false;
  const Admission admission = s.admit(MoveKind::start, {});
  const std::string reason =
      fmt::format("the group may not start on '{}'; {}", s.owner_name(), admission.text);
  return admission && admission.to != s.group.owner ? s.start_move(admission, reason) : s.remark(reason);
}

}  // namespace holdfast::core::rules
