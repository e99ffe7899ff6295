// The rules that move a running unit to a node that suits it better.
#include "core/failover/placement/start_hindrance.h"
#include "core/failover/scheduler/rules.h"
#include "model/properties/bounds.h"
#include "model/time/wall_time.h"

namespace holdfast::core::rules {
namespace {

// Returns the time after which the failback of the group to a node that has just returned will have begun.
std::optional<Duration> time_until_failback(const Subject& s, const std::string& group) {
  constexpr Duration begun_after = failback_settled_after + Duration::milliseconds(100);
  const std::string& leader = s.now.relations().placed_with(group);
  const std::string path = group_path(leader);
  const auto delay = Duration::seconds(static_cast<int64_t>(s.tree.get(path, group::FailbackDelay)));
  if (delay > failback_settled_after || !failover::in_failback_window(s.tree, path, s.now.wall_ms))
    return std::nullopt;
  const NodeSet returned = failover::failback_nodes(s.tree, leader) - NodeSet::of(s.group.owner);
  for (const auto& [node, time] : s.now.available_for)
    if (returned.contains(node) && time < begun_after) return begun_after - time;
  return std::nullopt;
}

}  // namespace

bool make_room_for_follower(Subject& s) {
  if (s.links.followers.empty() || s.owner_leaves()) return false;
  const std::string follower = s.now.snapshot().stranded_follower(s.group.name, s.group.owner);
  if (follower.empty()) return false;
  const Admission admission = admit(s.now, {MoveKind::follower_room, follower, NodeSet::of(s.group.owner)});
  const std::string why =
      fmt::format("group '{}' runs with this group (SameNodeAs), and cannot run on '{}'; {}", follower,
                  s.owner_name(), admission.text);
  if (admission) return s.start_move(admission, why);
  if (admission.ask_again_after) s.check_after(*admission.ask_again_after);
  s.wait(why);
  return false;
}

// The group stays until its neighbour is online, because the neighbour may need its state. SAP's enqueue
// server reads the lock table from the replication server in this way.
bool separate(Subject& s) {
  if (s.links.avoids.empty() || !s.links.definition.empty() || s.owner_leaves() ||
      !failover::should_run(s.tree, s.group.name))
    return false;
  std::string neighbour;
  for (const auto& name : s.links.avoids) {
    if (s.now.snapshot().node_of(name) != s.group.owner || !failover::should_run(s.tree, name)) continue;
    const failover::GroupFacts other = failover::read_group(s.tree, name);
    if (other.owner == s.group.owner &&
        failover::runs_as_wanted(s.tree, other, s.now.members, s.now.wall_ms)) {
      neighbour = name;
    } else if (!lasting_hindrance(s.tree, name, s.now.members) &&
               !s.now.conditions().of(name).has_failure_in_place) {
      s.wait(fmt::format(
          "node '{}' also has group '{}' (PreferApartFrom): the group stays until that group is online",
          s.owner_name(), name));
      return true;
    }
  }
  if (neighbour.empty()) return false;
  if (const auto time = time_until_failback(s, neighbour)) {
    s.check_after(*time);
    s.wait(
        fmt::format("node '{}' also has group '{}' (PreferApartFrom): the group stays, because that group "
                    "may soon fail back",
                    s.owner_name(), neighbour));
    return false;
  }
  const Admission admission = s.admit(MoveKind::separation, NodeSet::of(s.group.owner));
  const std::string why = fmt::format("group '{}' is online on '{}' (PreferApartFrom); {}", neighbour,
                                      s.owner_name(), admission.text);
  if (admission) return s.start_move(admission, why);
  s.wait(why);
  return false;
}

bool fail_back(Subject& s) {
  constexpr uint64_t attempts_max =
      3;  // in each FailoverPeriod, so that a flapping node does not move its groups forever
  constexpr uint64_t quarter_ms = 900'000;  // Every time zone is offset by whole quarters of an hour.
  const NodeSet returned = failover::failback_nodes(s.tree, s.group.name);
  if (returned.empty() || s.owner_leaves()) return false;
  failover::set_failback_nodes(s.tree, s.group.name, returned, s.group.owner, &s.edit);
  if (!s.edit.empty())
    return s.propose(fmt::format("update the pending failback of group '{}'", s.group.name));

  const auto stays = [&](const std::string& cause) {
    s.wait(fmt::format("a failback to '{}' is waiting: {}",
                       node_name(s.tree, NodeId{s.key.get(group::FailbackTo)}), cause));
    return false;
  };
  const uint64_t wall_ms = s.now.wall_ms, period_ms = failover::failover_period_ms(s.key);
  uint64_t since = s.key.get(group::FailbackSince), count = s.key.get(group::FailbackCount);
  if (!within_span(since, period_ms, wall_ms)) since = wall_ms, count = 0;
  if (count >= attempts_max) {
    s.check_after(until_wall_time(since + period_ms, wall_ms));
    return stays("the group has failed back too often within FailoverPeriod");
  }
  if ((returned & s.now.members).empty()) return stays("the node is down");
  if (s.is_wanted ? !failover::runs_as_wanted(s.tree, s.group, s.now.members, wall_ms)
                  : !failover::is_stopped(s.tree, s.resources, s.now.members))
    return stays("the group is starting or stopping");
  if (!failover::in_failback_window(s.tree, s.path, wall_ms)) {
    s.check_after(Duration::milliseconds(static_cast<int64_t>(quarter_ms - wall_ms % quarter_ms)));
    return stays("the failback window is closed (FailbackWindowStart, FailbackWindowEnd, FailbackDays)");
  }
  std::string causes;
  for (const auto& name : s.key.get(group::PreferredOwners)) {
    const NodeId to = node_named(s.tree, name);
    if (!returned.contains(to)) continue;
    if (const Admission admission = s.admit(MoveKind::failback, {}, to)) {
      failover::set_failback_nodes(s.tree, s.group.name, returned, to, &s.edit);
      s.edit.set(s.path, group::FailbackCount, count + 1).set(s.path, group::FailbackSince, since);
      return s.start_move(admission, fmt::format("failback: '{}' is preferred and has returned", name));
    } else {
      append_item(causes, "; ", admission.text);
      if (admission.ask_again_after) break;  // Waiting for the best node saves a second move.
    }
  }
  return stays(causes);
}

}  // namespace holdfast::core::rules
