// Failback: a group goes back to a node that it prefers and that has returned properly, within its
// hours, and not more often than failback_attempts_max times in a FailoverPeriod.
#include "core/failover/director.h"
#include "core/failover/group_state.h"
#include "core/failover/local_time.h"
#include "core/failover/wall_time.h"
#include "core/properties/bounds.h"
#include "core/properties/fields.h"

namespace holdfast::core {

using failover::GroupFacts;

namespace {
constexpr uint64_t quarter_ms = hour_ms / 4;  // local hours begin at a quarter of an hour everywhere
// A node that comes and goes must not drag its groups along for ever.
constexpr uint64_t failback_attempts_max = 3;
}  // namespace

// Days and hours by the cluster's clock (TimeZone). Without both hours: all day. End before start: past
// midnight, and the night belongs to the day on which it began.
bool Director::in_failback_window(const std::string& path, Instant now) {
  const Tree& tree = host_.database();
  const auto days = tree.get(path, group::FailbackDays);
  const bool any_hour =
      !tree.find_value(path, group::FailbackWindowStart) || !tree.find_value(path, group::FailbackWindowEnd);
  if (any_hour && days.empty()) return true;
  const uint64_t wall_ms = host_.wall_time_ms();
  const auto zone = TimeZone::parse(tree.get("cluster", cluster::TimeZone));
  const LocalTime local = (zone ? *zone : TimeZone()).at(wall_ms);
  const uint64_t start = tree.get(path, group::FailbackWindowStart),
                 end = tree.get(path, group::FailbackWindowEnd);
  unsigned day = local.weekday;
  bool inside = any_hour || start == end;
  if (!inside && start < end) inside = local.hour >= start && local.hour < end;
  if (!inside && start > end) {
    inside = local.hour >= start || local.hour < end;
    if (local.hour < end) day = (day + 6) % 7;
  }
  if (!days.empty()) inside = inside && std::find(days.begin(), days.end(), day_names[day]) != days.end();
  if (!inside) wake(now + Duration::milliseconds(static_cast<int64_t>(quarter_ms - wall_ms % quarter_ms)));
  return inside;
}

// It has to be back for good: a while in the cluster (FailbackDelay, and never less than it takes to settle),
// heard on every network, with the disks and networks that the group needs, not in quarantine, and no
// resource may advise against it.
bool Director::may_fail_back(const std::string& group, NodeId to, const Resources& resources, Instant now) {
  const auto since = member_since_.find(to);
  const uint64_t delay_s = host_.database().get(group_path(group), group::FailbackDelay);
  const Duration settled = std::max(failback_settled_after, Duration::seconds(static_cast<int64_t>(delay_s)));
  const Instant ready = since == member_since_.end() ? now : since->second + settled;
  if (now < ready) {
    wake(ready);
    return false;
  }
  const auto question = survey().question(group, resources, PlacementCause::manual, {});
  const bool welcome = std::any_of(question.nodes.begin(), question.nodes.end(),
                                   [&](const auto& n) { return n.id == to && n.welcome(); });
  if (welcome && host_.sound(to)) return true;
  wake(now + failback_looks_again);
  return false;
}

bool Director::returns_are_new(const std::string& group, Instant now) const {
  return now < returned_until_ && !returned_seen_.contains(group);
}

bool Director::thinks_of_failback(const std::string& group, Instant now) const {
  const Tree::Key& key = host_.database().key(group_path(group));
  return key.get(group::AutoFailbackType) == 1 &&
         (!NodeId{key.get(group::FailbackTo)}.is_none() || returns_are_new(group, now));
}

void Director::evaluate_failback(const GroupFacts& group, const Resources& resources, Instant now) {
  const Tree& tree = host_.database();
  const std::string path = group_path(group.name);
  const NodeId remembered{tree.get(path, group::FailbackTo)};
  const bool fresh = returns_are_new(group.name, now);

  NodeId to;  // the most preferred one of those that returned, if it is preferred to the owner
  for (const auto& name : tree.get(path, group::PreferredOwners)) {
    NodeId node = node_named(tree, name);
    if (node == group.owner) break;
    const bool asked = node == remembered || (fresh && returned_.contains(node));
    if (node.is_none() || !asked || !survey().fitness(node, resources).ok()) continue;
    to = node;
    break;
  }
  if (to.is_none()) {  // it is where it should be, or cannot go there: done with these returns
    returned_seen_.insert(group.name);
    return;
  }

  uint64_t since = tree.get(path, group::FailbackSince), count = tree.get(path, group::FailbackCount);
  const uint64_t period_ms = tree.get(path, group::FailoverPeriod) * hour_ms;
  if (!within_span(since, period_ms, host_.wall_time_ms())) since = host_.wall_time_ms(), count = 0;
  if (count >= failback_attempts_max) return;

  // What is on its way is let arrive first.
  const GroupState state = derive_group_state(tree, group.name, host_.members(), resources);
  const bool at_rest = group.persistent ? state == GroupState::online : state == GroupState::offline;
  const std::string name = node_name(tree, to);
  Edit edit;
  if (at_rest && in_failback_window(path, now) && may_fail_back(group.name, to, resources, now)) {
    edit.set(path, group::FailbackCount, count + 1).set(path, group::FailbackSince, since);
    start_move(group, to, "failback: '" + name + "' is preferred and has returned", std::move(edit));
  } else if (remembered != to) {
    // Remembered in the database: its time may come when another node is locker.
    edit.require_equal(path, group::Owner, group.owner.value).set(path, group::FailbackTo, to.value);
    propose(group.name, std::move(edit), "group '" + group.name + "' is to go back to '" + name + "'");
  }
}

}  // namespace holdfast::core
