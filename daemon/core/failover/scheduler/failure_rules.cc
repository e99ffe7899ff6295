// The rules for a group that has failed, or whose owner is unhealthy. See model/state/retries.h.
#include <algorithm>

#include "base/text/shell_word.h"
#include "core/failover/placement/history.h"
#include "core/failover/placement/start_hindrance.h"
#include "core/failover/scheduler/rules.h"
#include "model/codes/codes.h"
#include "model/properties/bounds.h"
#include "model/state/group_state.h"
#include "model/state/retries.h"
#include "model/state/supervised.h"
#include "model/time/wall_time.h"

namespace holdfast::core::rules {
namespace {

// A node that has joined needs two samples and a preflight to publish its readiness problems.
constexpr Duration readiness_known_after = Duration::seconds(10);

// Keeps optional moves from returning a related group to its present node.
void record_departure(Subject& s) {
  s.set_owner_cause(owner_cause::resource);
  const std::string& leader = s.now.relations().placed_with(s.group.name);
  if (!s.now.relations().contains(leader)) return;
  const NodeSet nodes = failover::recent_failures(s.tree, leader, s.now.wall_ms) | NodeSet::of(s.group.owner);
  s.edit.set(group_path(leader), group::FailedOn, nodes.bits())
      .set(group_path(leader), group::FailedOnSince, s.now.wall_ms);
  // A follower that works here must not bring the unit back for a failure of its own.
  for (const auto& follower : s.now.relations().of(leader).followers)
    if (const failover::Outage outage(s.tree, follower); follower != s.group.name && outage.is_open())
      outage.set_tried(outage.tried() | NodeSet::of(s.group.owner), &s.edit);
}

bool fail_over(Subject& s, const Admission& admission, const std::string& reason) {
  const uint64_t count = recent_failovers(s.key, s.now.wall_ms);
  s.edit.set(s.path, group::FailoverCount, count + 1);
  if (count == 0) s.edit.set(s.path, group::FailoverSince, s.now.wall_ms);
  record_departure(s);
  return s.start_move(admission, reason);
}

std::vector<std::string> unit_of(const Subject& s) {
  return s.now.relations().unit_of(s.group.name);
}

bool other_member_runs(const Subject& s) {
  return std::ranges::any_of(unit_of(s), [&](const std::string& group) {
    return group != s.group.name && failover::is_running(s.tree, group, s.now.members);
  });
}

// True if a move would interrupt a service of this group, or another group that this follower takes along.
bool still_serves(const Subject& s) {
  return std::ranges::any_of(s.resources,
                             [&](const std::string& name) {
                               return failover::condition_of(s.tree, s.group, name, s.now.members).serves();
                             }) ||
         (!s.links.leader.empty() && other_member_runs(s));
}

// A move restarts this wait. It has not begun while a required group is down.
bool waits_for_dependencies(const Subject& s, const std::string& name) {
  return failover::should_run(s.tree, name) && !s.now.conditions().required_down(name) &&
         !failover::awaited_group(s.tree, failover::read_group(s.tree, name), s.now.members, {},
                                  s.now.wall_ms)
              .empty();
}

// The nodes on which the start of the unit would stop a working group that has ApartFrom.
NodeSet nodes_of_rivals(const Subject& s) {
  NodeSet nodes;
  for (const auto& name : unit_of(s)) {
    if (failover::wanted_resources(s.tree, failover::read_group(s.tree, name)).empty()) continue;
    for (const auto& other : s.now.relations().of(name).displaces)
      if (const NodeId node = s.now.snapshot().node_of(other);
          !node.is_none() &&
          (failover::is_running(s.tree, other, s.now.members) || waits_for_dependencies(s, other)))
        nodes.add(node);
  }
  return nodes;
}

// The nodes on which another attempt would stop a healthy service.
NodeSet costly_nodes(const Subject& s) {
  const auto waits = [&](const std::string& name) {
    return name != s.group.name && waits_for_dependencies(s, name);
  };
  return still_serves(s) || other_member_runs(s) || std::ranges::any_of(unit_of(s), waits)
             ? node_ids(s.tree)
             : nodes_of_rivals(s);
}

// A node with poor connectivity is the last resort. It gets its turn after a timed retry, and only if the
// attempt stops no service. Returns these nodes in addition to `nodes`.
UnsuitableNodes too_unhealthy_for_retry(const Subject& s, UnsuitableNodes nodes) {
  const std::string& leader = s.now.relations().placed_with(s.group.name);
  for (const NodeId node : s.outage.timed_retries() == 0 ? s.now.members : s.now.members & costly_nodes(s))
    if (const GroupConnectivity there = s.now.snapshot().connectivity(leader, node); there.severity != 0)
      nodes[node] = fmt::format("has poor connectivity ({})", there.why);
  return nodes;
}

Admission admit_retry(Subject& s, NodeSet excluded, UnsuitableNodes unsuitable = {}) {
  return s.admit(MoveKind::retry, excluded, {}, too_unhealthy_for_retry(s, std::move(unsuitable)));
}

// A group that waits for its turn or for its leader is still Offline.
bool is_starting(const Subject& s, const std::string& name) {
  const GroupState state = derive_group_state(s.tree, name, s.now.members);
  return state == GroupState::pending ||
         (state == GroupState::offline && failover::should_run(s.tree, name) &&
          !failover::read_group(s.tree, name).maintenance && !lasting_hindrance(s.tree, name, s.now.members));
}

// True if a start is in progress. A resource is still Offline while its checkpointed files are restored.
bool is_halfway(const Subject& s, const std::string& name) {
  const GroupState state = derive_group_state(s.tree, name, s.now.members);
  if (state != GroupState::partial_online) return state == GroupState::pending;
  const auto is_in_maintenance = [&](const std::string& resource) {
    return s.tree.get(resource_path(resource), resource::Maintenance);
  };
  return std::ranges::none_of(s.tree.resources_of(name), is_in_maintenance) &&
         !failover::runs_as_wanted(s.tree, failover::read_group(s.tree, name), s.now.members, s.now.wall_ms);
}

// The nodes that failed before a timed retry brought the unit here. Empty unless that attempt is in progress,
// because an unhealthy node must never keep a unit that runs or has failed.
NodeSet tried_before_attempt(const Subject& s) {
  NodeSet nodes;
  for (const auto& name : unit_of(s)) {
    const failover::Outage outage(s.tree, name);
    if (outage.timed_retries() == 0 || !outage.retried().contains(s.group.owner)) continue;
    const auto runs = [&](const auto& member) { return failover::is_running(s.tree, member, s.now.members); };
    if (is_halfway(s, name) || (is_starting(s, name) && std::ranges::none_of(unit_of(s), runs)))
      nodes = nodes | outage.tried();
  }
  return nodes;
}

// After a timed retry, the move of a unit that does not work is only another attempt. Like a retry, it must
// not stop a rival on a node that was tried for the same failure.
NodeSet tried_nodes_of_rivals(const Subject& s) {
  NodeSet tried;
  for (const auto& name : unit_of(s)) {
    const Tree::Key& key = s.tree.key(group_path(name));
    const failover::Outage outage(s.tree, name);
    const bool is_retried =
        outage.timed_retries() != 0 && (key.get(group::Failed) || outage.tried().contains(s.group.owner));
    const auto failed = key.get(group::FailedResources);
    const auto group = failover::read_group(s.tree, name);
    const auto works = [&](const std::string& resource) {
      const auto condition = failover::condition_of(s.tree, group, resource, node_ids(s.tree));
      return is_retried ? condition.serves() && !is_in(resource, failed)
                        : condition.run == failover::Run::online;
    };
    if (std::ranges::any_of(s.tree.resources_of(name), works)) return {};
    if (is_retried) tried = tried | outage.tried();
  }
  return tried.empty() ? tried : tried & nodes_of_rivals(s);
}

// The resources whose failure concerns the group.
std::vector<std::string> failed_resources(const Subject& s) {
  std::vector<std::string> failed = s.resources;
  std::erase_if(failed, [&](const std::string& name) {
    return !is_in(name, s.group.failed_resources) &&
           !failover::condition_of(s.tree, s.group, name, s.now.members).fails_group();
  });
  return failed;
}

// Returns why a group that ran before its planned move cannot run on the new owner, or an empty string.
std::string cause_of_failed_move(const Subject& s) {
  const auto before = s.key.get(group::FailedBeforeMove);
  const auto has_newly_failed = [&](const std::string& name) {
    return resource_state(s.tree, name) == ResourceState::failed && !is_in(name, before);
  };
  if (s.group.failover_wanted() && (before.empty() || std::ranges::any_of(s.resources, has_newly_failed)))
    return s.key.text(group::Reason, "a resource failed");
  if (s.links.required.empty() || !failover::should_run(s.tree, s.group.name)) return {};
  const Fitness here = s.now.snapshot().relation_fitness(s.group.name, s.group.owner);
  const bool instance_has_failed =
      here.unfit == Unfit::no_instance && derive_group_state(s.tree, here.detail) == GroupState::failed;
  return instance_has_failed ? "the node " + here.text() : "";
}

// The members that lack the storage or the network of the group.
NodeSet members_not_ready(const Subject& s) {
  NodeSet nodes;
  for (const NodeId node : s.now.members) {
    const auto missing = s.tree.get(node_path(node), node::Unreachable);
    if (std::ranges::find_first_of(missing, s.resources) != missing.end() ||
        s.now.snapshot().connectivity(s.group.name, node).severity != 0)
      nodes.add(node);
  }
  return nodes;
}

// The nodes that are too new to be worth the stop of a working service.
UnsuitableNodes unchecked_nodes(Subject& s) {
  Duration known_after = readiness_known_after;
  for (const auto& name : unit_of(s))
    if (const Tree::Key& key = s.tree.key(group_path(name)); !key.get(group::HealthProgram).empty()) {
      const auto seconds =
          static_cast<int64_t>(key.get(group::HealthInterval)) * (connectivity_results_min + 1);
      known_after = std::max(known_after, std::min(Duration::seconds(seconds), failback_settled_after));
    }
  UnsuitableNodes nodes;
  for (const auto& [node, time] : s.now.available_for)
    if (time < known_after && still_serves(s)) {
      nodes[node] = "has only just become available, and has not finished its checks";
      s.check_after(known_after - time);
    }
  return nodes;
}

// Notes the nodes whose return will cause a retry. A failure on a node that lacks something is not held
// against that node, but only once between two timed retries, because its path may be flapping.
void await_nodes(Subject& s, NodeSet awaited, NodeSet tried) {
  const NodeSet not_ready = members_not_ready(s);
  const NodeSet unavailable =
      node_ids(s.tree) - nodes_ready_for(s.now, s.group.name) - NodeSet::of(s.group.owner);
  const NodeSet excused = still_serves(s) ? not_ready : not_ready | unavailable;
  s.outage.set_awaited(awaited | not_ready | unavailable, &s.edit);
  s.outage.set_tried(tried - (excused - s.outage.retried()), &s.edit);
}

// Returns the pause before the next timed retry, or nothing if only an administrator may retry the group.
std::optional<Duration> next_pause(const Subject& s) {
  std::optional<Duration> shortest;
  // A scheduler of an earlier release names no resource, and the states are lost when the owner restarts.
  const auto failed = s.group.failed_resources.empty() ? failed_resources(s) : s.group.failed_resources;
  for (const auto& name : failed.empty() ? s.resources : failed) {
    if (!is_in(name, s.resources)) return Duration();  // The failed resource is gone.
    const auto facts = failover::read_resource(s.tree, name);
    if (facts.restart_action == failover::RestartAction::restart_and_fail_over &&
        facts.retry_period_ms == infinite)
      return std::nullopt;
    if (const auto pause = failover::retry_pause(facts, s.outage.timed_retries()))
      shortest = std::min(shortest.value_or(*pause), *pause);
  }
  return shortest;
}

// Returns why no automatic retry may happen, or an empty string.
std::string retry_ban(const Subject& s) {
  if (s.group.stuck()) return "a resource failed to stop";
  if (!s.group.repair.empty()) return "the group is under repair";
  for (const auto& name : s.resources)
    if (s.tree.get(resource_path(name), resource::Maintenance))
      return fmt::format("resource '{}' is in maintenance", name);
  return next_pause(s) ? "" : "RetryPeriodOnFailure or RestartAction forbids it";
}

// Call this only when no node is left to try. A resource that fails again after a move would otherwise count
// as a new failure, and move the group back.
void forget_recovered_resources(Subject& s) {
  auto earlier = s.key.get(group::FailedEarlier);
  std::erase_if(earlier,
                [&](const auto& name) { return resource_state(s.tree, name) == ResourceState::online; });
  s.edit.set(s.path, group::FailedEarlier, earlier);
}

bool retry_in_place(Subject& s, const std::string& why) {
  s.drop({group::Failed, group::FailedSince});
  s.edit.set(s.path, group::Reason, "tried again" + why);
  return s.propose(fmt::format("group '{}' is tried again{}", s.group.name, why));
}

}  // namespace

// None of these moves counts against FailoverThreshold. Each node is tried once, so the moves come to an end.
bool return_failed_move(Subject& s) {
  if (s.group.return_to.is_none()) return false;
  const std::string cause = cause_of_failed_move(s);
  if (cause.empty()) return false;
  const auto leader = failover::read_group(s.tree, s.now.relations().placed_with(s.group.name));
  if (leader.owner != s.group.owner || leader.moving()) return false;  // The group follows its leader.
  const NodeSet tried = s.group.move_failed_on | leader.move_failed_on | NodeSet::of(s.group.owner);
  Admission admission = s.admit(MoveKind::go_back, {}, s.group.return_to);
  if (!admission || s.tree.get(node_path(admission.to), node::Draining))
    if (Admission other = s.admit(MoveKind::go_back, tried)) admission = std::move(other);

  const std::string failure = fmt::format("could not start on '{}': {}", s.owner_name(), cause);
  const failover::FailedMove notes{tried, failure, s.now.wall_ms};
  s.rely_on(s.path, {group::FailoverRequested});
  failover::note_failed_move(s.group.name, notes, &s.edit);
  if (!admission) {  // The owner now applies the ordinary failure policy.
    s.drop({group::ReturnTo, group::FailoverRequested});
    return s.propose(fmt::format("group '{}' {}", s.group.name, failure));
  }
  if (admission.moves_leader) {
    const std::string path = group_path(leader.name);
    failover::note_failed_move(leader.name, notes, &s.edit);
    s.edit.set(path, group::ReturnTo, s.group.return_to.value)
        .set(path, group::ReturnGeneration, leader.generation);
  }
  record_departure(s);
  return s.start_move(admission, failure);
}

bool answer_failover_request(Subject& s) {
  if (!s.group.failover_wanted()) return false;
  const std::vector<std::string> failed = failed_resources(s);
  std::vector<std::string> earlier = s.key.get(group::FailedEarlier);
  const size_t known = earlier.size();
  std::ranges::copy_if(failed, std::back_inserter(earlier),
                       [&](const auto& name) { return !is_in(name, earlier); });
  // The attempts for other resources say nothing about a new failure.
  const bool is_new = earlier.size() != known;
  if (is_new) s.drop({group::Retries, group::RetriedOn});
  const NodeSet here = NodeSet::of(s.group.owner), tried = is_new ? here : s.outage.tried() | here;
  // A failover that follows a timed retry is only another attempt, and must not cost more than a retry.
  const bool follows_retry = !is_new && s.outage.timed_retries() != 0;
  Admission admission =
      follows_retry ? s.admit(MoveKind::failure, tried, {}, too_unhealthy_for_retry(s, unchecked_nodes(s)))
                    : s.admit(MoveKind::failure, here);
  // Each failover of a follower restarts its leader, so an untried node goes first.
  if (admission.moves_leader && tried.contains(admission.to))
    if (Admission other = s.admit(MoveKind::failure, tried)) admission = std::move(other);
  // The earlier failure has used up the default failovers, and may forbid retries.
  if (!admission && is_new && s.group.failed)
    if (Admission other = admit_retry(s, here)) admission = std::move(other);
  const std::string cause = s.key.text(group::Reason, "a resource failed");
  s.rely_on(s.path, {group::FailoverRequested});
  s.edit.set(s.path, group::FailedResources, failed).set(s.path, group::FailedEarlier, earlier);
  if (admission) {
    s.outage.set_tried(tried, &s.edit);
    return fail_over(s, admission, fmt::format("{} on '{}'; {}", cause, s.owner_name(), admission.text));
  }
  s.edit.unset(s.path, group::FailoverRequested)
      .set(s.path, group::Failed, uint64_t{1})
      .set(s.path, group::FailedSince, s.now.wall_ms)
      .set(s.path, group::FailedResourcesOf, s.now.wall_ms)
      .set(s.path, group::Reason,
           fmt::format("failed on '{}': {}; {}", s.owner_name(), cause, admission.text));
  add_failure_to_history(&s.edit, s.tree, s.group.name, s.now.wall_ms);
  // The earlier failure has used up the failovers of a group that was Failed already.
  await_nodes(s, (s.group.failed ? node_ids(s.tree) : s.outage.awaited()) - here, tried);
  s.decision.event = {"GROUP_STATE", "", "Failed", cause + "; " + admission.text};
  return s.propose(fmt::format("group '{}' has failed: {}; {}", s.group.name, cause, admission.text));
}

// These moves are not counted against FailoverThreshold, because the nodes damp their reports.
bool leave_poor_connectivity(Subject& s) {
  if (s.owner_key.find(node::ConnectivityProblems) == nullptr || !s.links.leader.empty() ||
      s.owner_leaves() || (s.group.failed && !retry_ban(s).empty()))
    return false;
  NodeSet excluded;
  for (const auto& name : unit_of(s)) {
    const GroupConnectivity here = s.now.snapshot().own_connectivity(name, s.group.owner);
    if (here.current_severity == 0 || s.now.conditions().required_down(name) ||
        !failover::wanted_online(s.tree, failover::read_group(s.tree, name), s.tree.resources_of(name)))
      continue;
    const std::string why = fmt::format("node '{}' has poor connectivity ({})", s.owner_name(), here.why);
    if (excluded.empty())
      excluded = s.group.move_failed_on | tried_before_attempt(s) | tried_nodes_of_rivals(s) |
                 NodeSet::of(s.group.owner);
    const Admission admission = admit(s.now, {MoveKind::connectivity, name, excluded});
    if (!admission) {
      s.wait(fmt::format("{}; the group stays because {}", why, admission.text));
      continue;
    }
    s.set_owner_cause(owner_cause::connectivity);
    s.allow_failback(admission.to);
    return s.start_move(admission, why + "; " + admission.text);
  }
  return false;
}

bool retry(Subject& s) {
  if (!s.group.failed) return false;
  const uint64_t since = s.key.get(group::FailedSince);
  if (!s.is_wanted || since == 0 || s.owner_key.get(node::Stopping)) return true;
  if (const std::string ban = retry_ban(s); !ban.empty()) {
    s.wait(fmt::format("the group is not retried, because {}. Retry it with: holdfast group online {}", ban,
                       shell_word(s.group.name)));
    return true;
  }
  s.rely_on(s.path, {group::Generation, group::Failed, group::FailedSince, group::Repair});
  const NodeSet here = NodeSet::of(s.group.owner), awaited = s.outage.awaited();
  const NodeSet tried = s.outage.tried();
  if (((awaited & here) - members_not_ready(s)) == here)
    return retry_in_place(s, fmt::format(": node '{}' is ready for the group again", s.owner_name()));
  if (const Admission admission =
          admit_retry(s, (node_ids(s.tree) - awaited) | tried | here, unchecked_nodes(s))) {
    s.outage.add_retry_on(admission.to, &s.edit);
    return fail_over(s, admission,
                     fmt::format("the group has failed on '{}', and is tried on node '{}'", s.owner_name(),
                                 node_name(s.tree, admission.to)));
  }
  const auto pause_ms = static_cast<uint64_t>(next_pause(s).value_or(Duration()).ms());
  if (!within_span(since, pause_ms, s.now.wall_ms)) {
    // If this retry fails, the other nodes get their turn. A service that works is not moved in circles.
    s.outage.add_timed_retry(node_ids(s.tree), &s.edit);
    const NodeSet still_tried = tried & costly_nodes(s);
    s.outage.set_tried(still_tried | here, &s.edit);
    if (!admit_retry(s, still_tried | here)) forget_recovered_resources(s);
    return retry_in_place(s, " after RetryPeriodOnFailure");
  }
  s.check_after(until_wall_time(since + pause_ms, s.now.wall_ms));
  std::vector<std::string> untried;
  for (const NodeId node : (awaited & node_ids(s.tree)) - tried - here)
    untried.push_back(fmt::format("'{}'", node_name(s.tree, node)));
  s.wait(fmt::format(
      "the group is retried in {} s{}. To retry it now, run: holdfast group online {}",
      (since + pause_ms - s.now.wall_ms + 999) / 1000,
      untried.empty() ? "" : fmt::format(", or as soon as node {} is ready", join(untried, " or ")),
      shell_word(s.group.name)));
  await_nodes(s, awaited, tried);
  if (s.edit.empty()) return true;
  return s.propose(fmt::format("note the nodes for which the failed group '{}' waits", s.group.name));
}

// The command that began a failed move reads its notes, until the group and its followers have started again.
bool forget_failed_move(Subject& s) {
  if (s.group.move_failed_on.empty() || !s.group.return_to.is_none() || s.owner_leaves()) return false;
  const bool is_unhealthy = s.now.snapshot().connectivity(s.group.name, s.group.owner).current_severity != 0;
  const uint64_t since = s.key.get(group::MoveFailedAt);
  const auto lifetime_ms =
      static_cast<uint64_t>((is_unhealthy ? connectivity_retry_after : proven_after).ms());
  if (within_span(since, lifetime_ms, s.now.wall_ms)) {
    s.check_after(until_wall_time(since + lifetime_ms, s.now.wall_ms));
    return false;
  }
  if (derive_group_state(s.tree, s.group.name, s.now.members) == GroupState::pending ||
      std::ranges::any_of(s.links.followers, [&](const auto& name) { return is_starting(s, name); })) {
    s.check_after(Duration::seconds(1));
    return false;
  }
  s.rely_on(s.path, {group::Generation, group::MoveTo, group::MoveFailedOn});
  failover::forget_failed_move(s.tree, s.group.name, &s.edit);
  s.drop({group::FailedBeforeMove});
  return s.propose(fmt::format("forget the failed move of group '{}'", s.group.name));
}

}  // namespace holdfast::core::rules
