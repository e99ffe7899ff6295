#include "core/failover/placement/admission.h"

#include <algorithm>
#include <set>

#include "base/text/counted.h"
#include "base/text/shell_word.h"
#include "core/failover/placement/placement_text.h"
#include "core/failover/placement/policy.h"
#include "core/failover/placement/relation_state.h"
#include "core/failover/placement/start_hindrance.h"
#include "model/fencing/resets.h"
#include "model/properties/bounds.h"
#include "model/relations/parallel.h"
#include "model/state/group_state.h"
#include "model/time/wall_time.h"

namespace holdfast::core {
namespace {

using failover::GroupFacts;
using enum MoveKind;

bool is_kind(const Move& move, std::initializer_list<MoveKind> kinds) {
  return is_in(move.kind, kinds);
}

Admission refusal(std::string text, std::string hint = {}) {
  return {{}, std::move(text), std::move(hint)};
}

// Returns why the move must not stop this group of the unit. A move that the group can delay, but not
// prevent, is `patient`.
std::optional<Admission> refuses_stop(const Situation& now, const GroupFacts& group, bool is_patient) {
  const std::string name = shell_word(group.name);
  if (!group.repair.empty())
    return refusal(fmt::format("group '{}' is under repair", group.name),
                   fmt::format("Finish the repair, then run: holdfast group online {}", name));
  if (group.stuck() && !is_patient)
    return refusal(fmt::format("a resource of group '{}' failed to stop", group.name),
                   fmt::format("Check it with: holdfast why group {}", name));
  const auto resources = now.tree.resources_of(group.name);
  if (group.maintenance && !failover::is_stopped(now.tree, resources, now.members))
    return refusal(fmt::format("group '{}' is in maintenance", group.name),
                   fmt::format("End the maintenance first: holdfast cluster maintenance --off{}",
                               now.tree.get("cluster", cluster::Maintenance) ? "" : " group:" + name));
  if (const std::string resource = running_in_maintenance(now.tree, resources); !resource.empty())
    return refusal(fmt::format("resource '{}' is in maintenance and would have to stop", resource),
                   fmt::format("End the maintenance first: holdfast cluster maintenance --off resource:{}",
                               shell_word(resource)));
  return std::nullopt;
}

// `moved` is the group whose owner the move changes first.
std::optional<Admission> refused_by_unit(const Situation& now, const Move& move, const GroupFacts& moved) {
  const bool loses_owner =
      !now.members.contains(moved.owner) || now.tree.get(node_path(moved.owner), node::Stopping);
  if (loses_owner || move.is_forced || is_kind(move, {takeover, underway})) return std::nullopt;
  const bool for_follower = moved.name != move.group;
  if (move.kind != command)
    if (auto refused = refuses_stop(now, moved, !for_follower && is_kind(move, {drain, failure, go_back})))
      return refused;
  // A follower never blocks the failover of its leader.
  if (!for_follower && !is_kind(move, {drain, command, separation, failback})) return std::nullopt;
  for (const auto& follower : now.relations().of(moved.name).followers) {
    const GroupFacts facts = failover::read_group(now.tree, follower);
    auto refused = refuses_stop(now, facts, move.kind == drain || follower == move.group);
    if (!refused || facts.owner != moved.owner) continue;
    refused->text = fmt::format("group '{}' must move too (SameNodeAs), but {}", follower, refused->text);
    return refused;
  }
  return std::nullopt;
}

// The groups that a move of the leader restarts: its unit first, and then their dependents.
std::vector<std::string> restarted_by_move(const Situation& now, const std::string& leader) {
  std::vector<std::string> groups = now.relations().unit_of(leader);
  std::set<std::string> seen(groups.begin(), groups.end());
  for (size_t i = 0; i < groups.size(); ++i)
    for (const auto& dependent : now.relations().of(groups[i]).dependents)
      if (seen.insert(dependent).second) groups.push_back(dependent);
  return groups;
}

// Each move restarts the wait of a group for its Dependencies.
std::string dependency_problem(const Situation& now, const GroupFacts& leader) {
  for (const auto& name : restarted_by_move(now, leader.name)) {
    GroupFacts group = failover::read_group(now.tree, name);
    // A group that moves needs the instances on its new node, which nodes_with_waits() checks.
    if (const auto& condition = now.conditions().of(name);
        condition.serves && condition.runs && now.relations().placed_with(name) == leader.name)
      std::erase_if(group.dependencies,
                    [&](const std::string& other) { return failover::is_parallel(now.tree, other); });
    const std::string awaited = failover::awaited_group(now.tree, group, now.members, {}, now.wall_ms);
    if (!awaited.empty() && failover::should_run(now.tree, name))
      return fmt::format("group '{}' {}", name,
                         failover::Hindrance{failover::Hindrance::Kind::dependency, awaited}.wait_text());
  }
  return {};
}

// A wait is not a failure, so the group would never go back. Returns the nodes on which a running service
// would wait after a planned move.
UnsuitableNodes nodes_with_waits(const Situation& now, const Move& move, const GroupFacts& moved) {
  UnsuitableNodes nodes;
  const bool is_optional = is_kind(move, {separation, failback});
  if (move.is_forced || !(is_optional || is_kind(move, {drain, command})) ||
      stops_its_groups(now.tree, moved.owner) || !now.relations().of(moved.name).leader.empty())
    return nodes;
  const auto restarted = restarted_by_move(now, moved.name);
  for (const auto& name : restarted) {
    const GroupFacts group = failover::read_group(now.tree, name);
    if ((group.dependencies.empty() && now.relations().of(name).required.empty()) ||
        !now.conditions().of(name).serves || !now.conditions().of(name).runs)
      continue;
    const bool moves = now.relations().placed_with(name) == moved.name;
    for (const NodeId node : now.members - NodeSet::of(moved.owner))
      if (const auto wait = awaited_on(now, group, moves ? node : group.owner, restarted);
          wait && (wait->needs_command || is_optional))
        nodes.try_emplace(node, name == moved.name ? wait->wait_text()
                                                   : fmt::format("would stop group '{}', which {}", name,
                                                                 wait->wait_text()));
  }
  return nodes;
}

// Returns why the follower has no right to move its leader, or an empty string.
std::string follower_problem(const Situation& now, const Move& move, const GroupFacts& leader) {
  if (leader.maintenance || leader.moving() || leader.released() ||
      (move.kind != follower_room && leader.owner != failover::read_group(now.tree, move.group).owner))
    return fmt::format("group '{}' cannot move now (SameNodeAs)", leader.name);
  if (failover::has_run(now.tree, move.group)) return {};
  const auto is_disturbed = [&](const std::string& name) {
    return name != move.group && now.conditions().takes_room(name);
  };
  if (std::ranges::none_of(now.relations().unit_of(leader.name), is_disturbed)) return {};
  return fmt::format("group '{}' has never been online, so it does not move group '{}' (SameNodeAs)",
                     move.group, leader.name);
}

// FailoverThreshold concerns only the failures and the health of the group itself.
std::string threshold_problem(const Situation& now, const Move& move) {
  const Tree::Key& key = now.tree.key(group_path(move.group));
  uint64_t threshold = key.get(group::FailoverThreshold);
  if (move.kind == connectivity && threshold == 0) return "FailoverThreshold is 0";
  if (move.kind == failure && threshold == infinite)
    threshold = static_cast<uint64_t>(std::max(2, node_ids(now.tree).size()) - 1);
  const uint64_t count = recent_failovers(key, now.wall_ms);
  if (!is_kind(move, {failure, retry}) || count < threshold) return {};
  return fmt::format("the group failed over {} within FailoverPeriod (FailoverThreshold {})",
                     counted(count, "time"), threshold);
}

PlacementCause cause_of(const Situation& now, const Move& move, const GroupFacts& group) {
  if (move.kind == takeover && !group.last_owner().is_none() && !failover::awaits_cold_start(now.tree, group))
    return PlacementCause::node_failure;
  if (is_kind(move, {takeover, start})) return PlacementCause::created;
  if (is_kind(move, {failure, retry})) return PlacementCause::resource_failure;
  if (is_kind(move, {drain, go_back})) return PlacementCause::drain;
  if (is_kind(move, {relation, follower_room, separation})) return PlacementCause::relation;
  return move.kind == connectivity ? PlacementCause::connectivity : PlacementCause::manual;
}

// True if the group is down for lack of storage, which `node` has. A part of the group can then run there.
bool restores_storage(const Situation& now, const std::string& group, const CandidateNode& node) {
  const auto is_own_storage = [&](const std::string& name) {
    const Tree::Key& key = now.tree.key(resource_path(name));
    return key.get(resource::Group) == group && failover::is_storage(key.get(resource::Type));
  };
  return now.tree.get(resource_path(node.out_of_reach), resource::Group) == group &&
         now.relations().of(group).leader.empty() &&
         std::ranges::any_of(failover::read_group(now.tree, group).failed_resources, is_own_storage) &&
         std::ranges::none_of(now.tree.get(node_path(node.id), node::Unreachable), is_own_storage);
}

// Returns why a node that can take the group is not worth an optional move, or an empty string.
std::string drawback(const Situation& now, const Move& move, const CandidateNode& node, Duration* recheck) {
  if (move.kind == retry)
    return node.out_of_reach.empty() || restores_storage(now, move.group, node) ? "" : node.penalty_text();
  const bool is_ready = node.out_of_reach.empty() && node.connectivity == 0;
  if (move.kind == follower_room) return is_ready && node.stops_group.empty() ? "" : node.penalty_text();
  if (node.penalties() != 0) return node.penalty_text();
  // The next retry of a failed follower would move the unit back.
  for (const auto& follower : now.relations().of(move.group).followers) {
    const auto resources = now.tree.resources_of(follower);
    const Fitness there = failover::permission_to_start(now.tree, resources, node.id, now.wall_ms);
    if (!there.ok() && failover::wanted_online(now.tree, failover::read_group(now.tree, follower), resources))
      return there.text();
  }
  const auto delay = static_cast<int64_t>(now.tree.get(group_path(move.group), group::FailbackDelay));
  const Duration settled = std::max(failback_settled_after, Duration::seconds(delay));
  if (const auto up = now.available_for.find(node.id);
      up != now.available_for.end() && up->second < settled) {
    // Nodes that joined together report slightly different times. Placement must choose among them all.
    const Duration spread = Duration::milliseconds(move.to.is_none() ? 50 : 0);
    *recheck = std::min(*recheck, settled - up->second + spread);
    return fmt::format("has not been healthy for {} s (FailbackDelay, at least a minute)",
                       settled.ms() / 1000);
  }
  return now.unsound.contains(node.id) ? "misses a network or the quorum" : "";
}

// True if nothing runs, and a resource is due to start although another resource has a failure on record.
bool starts_despite_failure(const ClusterContext& now, const GroupFacts& group) {
  if (group.failed || group.stuck() || group.failover_wanted() ||
      failover::is_running(now.tree, group.name, now.members))
    return false;
  return std::ranges::any_of(failover::wanted_resources(now.tree, group), [&](const std::string& name) {
    return now.tree.get(resource_path(name), resource::Dependencies).empty() &&
           resource_state(now.tree, name, now.members) == ResourceState::offline;
  });
}

// The scheduler would undo these moves of an administrator.
std::optional<Admission> refused_destination(const Situation& now, const Move& move,
                                             const CandidateNode& node, bool enforced) {
  const failover::GroupLinks& links = now.relations().of(move.group);
  if (node.fitness.unfit == Unfit::not_with)
    return refusal(
        fmt::format("node '{}' {}", node.name, node.fitness.text()),
        fmt::format("Move both groups with: holdfast group move {} {}", shell_word(links.leader), node.name));
  if (move.is_forced || !node.fitness.ok()) return std::nullopt;
  if (const std::string follower = now.snapshot().stranded_follower(move.group, node.id); !follower.empty())
    return refusal(fmt::format("group '{}' must move too (SameNodeAs), but cannot run on node '{}'", follower,
                               node.name),
                   fmt::format("Name another node, or run: holdfast group offline {}", shell_word(follower)));
  if (const std::string other = now.snapshot().first_on(links.avoids, node.id); !other.empty())
    return refusal(
        fmt::format("node '{}' runs group '{}' (PreferApartFrom), so the group would move away again",
                    node.name, other),
        fmt::format("Name another node, or move group '{}' instead", other));
  if (node.can_take(enforced)) return std::nullopt;
  return refusal(fmt::format("node '{}' runs a group of the same anti-affinity class, and "
                             "ClusterEnforcedAntiAffinity keeps them apart",
                             node.name),
                 "Name another node, or use --force");
}

Admission choose_node(const Situation& now, const Move& move, const GroupFacts& moved) {
  const bool for_follower = moved.name != move.group;
  const bool returns =
      !move.to.is_none() && move.to == moved.return_to && moved.move_failed_on.contains(moved.owner);
  // A paused node takes back a group that it ran, and the followers of its groups.
  const PlacementSnapshot::Options options{.only = move.to,
                                           .despite_pause = (move.kind == go_back && !move.to.is_none()) ||
                                                            (move.kind == underway && returns) ||
                                                            !now.relations().of(moved.name).leader.empty(),
                                           .ignores_yielding = move.kind == failback,
                                           .follower = for_follower ? move.group : ""};
  PlacementQuestion question = now.snapshot().question(moved.name, now.tree.resources_of(moved.name),
                                                       cause_of(now, move, moved), move.excluded, options);
  if (question.nodes.empty()) return refusal("the node is not configured");
  if (move.kind == underway || move.is_forced) question.enforced = false;
  if (move.kind == command && !move.to.is_none())
    if (auto refused = refused_destination(now, move, question.nodes.front(), question.enforced))
      return *refused;

  std::optional<Duration> ask_again_after;
  // A follower must not undo the failover of a working leader, or its return from a failed move.
  const bool may_undo = for_follower && move.kind != go_back && !moved.failed;
  NodeSet failed_on = may_undo ? moved.move_failed_on : NodeSet();
  if ((may_undo && recent_failovers(now.tree.key(group_path(moved.name)), now.wall_ms) != 0) ||
      is_kind(move, {follower_room, separation}))
    failed_on = failed_on | failover::recent_failures(now.tree, moved.name, now.wall_ms);
  UnsuitableNodes unsuitable = nodes_with_waits(now, move, moved);
  const bool would_wait = unsuitable.contains(move.to) && question.nodes.front().fitness.ok();
  unsuitable.insert(move.unsuitable.begin(), move.unsuitable.end());
  for (auto& node : question.nodes) {
    if (const auto why = unsuitable.find(node.id); why != unsuitable.end() && node.fitness.ok())
      node.fitness = {Unfit::unsuitable, why->second};
    const bool is_optional = is_kind(move, {retry, follower_room, separation, failback});
    if (!node.fitness.ok() || !(is_optional || failed_on.contains(node.id))) continue;
    Duration recheck = ask_again_after.value_or(failback_recheck_after);
    if (failed_on.contains(node.id))
      node.fitness = {Unfit::failed_before, {}};
    else if (std::string text = drawback(now, move, node, &recheck); !text.empty())
      node.fitness = {Unfit::unsuitable, std::move(text)};
    if (!node.fitness.ok()) ask_again_after = recheck;
  }
  const Placement placement = place(question);
  const Placement::Verdict& first = placement.verdicts.front();
  const bool is_given = !move.to.is_none();
  return {.to = placement.chosen,
          .text = is_given ? fmt::format("node '{}' {}", first.name, first.why) : placement.text(),
          .hint = would_wait ? "Bring that group online first, or add --force" : "",
          .question = is_given || placement.chosen.is_none() ? "" : to_text(question),
          .moves_leader = for_follower,
          .ask_again_after = ask_again_after};
}

}  // namespace

Admission admit(const Situation& now, const Move& move) {
  const bool takes_unit = is_kind(move, {failure, go_back, retry, connectivity, follower_room});
  const GroupFacts moved =
      failover::read_group(now.tree, takes_unit ? now.relations().placed_with(move.group) : move.group);
  if (std::string problem = threshold_problem(now, move); !problem.empty())
    return refusal(std::move(problem));
  if (moved.name != move.group)
    if (std::string problem = follower_problem(now, move, moved); !problem.empty())
      return refusal(std::move(problem));
  if (auto refused = refused_by_unit(now, move, moved)) return *refused;
  if (is_kind(move, {separation, failback}))
    if (std::string problem = dependency_problem(now, moved); !problem.empty())
      return refusal(std::move(problem));
  return choose_node(now, move, moved);
}

NodeSet nodes_ready_for(const Situation& now, const std::string& group) {
  const PlacementQuestion question = now.snapshot().joint_question(group, PlacementCause::manual, {});
  NodeSet nodes;
  for (const auto& node : question.nodes)
    if (node.can_take(question.enforced) && node.out_of_reach.empty() && node.connectivity == 0)
      nodes.add(node.id);
  return nodes;
}

uint64_t recent_failovers(const Tree::Key& group, uint64_t wall_ms) {
  return within_span(group.get(group::FailoverSince), failover::failover_period_ms(group), wall_ms)
             ? group.get(group::FailoverCount)
             : 0;
}

std::string start_ban(const ClusterContext& now, const GroupFacts& group,
                      const std::vector<std::string>& resources) {
  if (!failover::is_stopped(now.tree, resources, now.members) && !starts_despite_failure(now, group))
    return {};
  if (const Fitness own = failover::permission_to_start(now.tree, resources, group.owner, now.wall_ms);
      !own.ok())
    return own.text();
  const std::string classmate = failover::enforced_classmate(now.tree, group, [&](const std::string& other) {
    return failover::is_running(now.tree, other, now.members);
  });
  if (classmate.empty() || !failover::should_run(now.tree, group.name)) return {};
  return fmt::format("runs group '{}' of the same anti-affinity class", classmate);
}

}  // namespace holdfast::core
