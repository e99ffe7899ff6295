// Records departures, returns and the start of the cluster in the database, where decide() finds them.
#include <algorithm>
#include <utility>

#include "base/text/counted.h"
#include "core/failover/placement/policy.h"
#include "core/failover/scheduler/group_scheduler.h"
#include "model/properties/bounds.h"
#include "model/properties/fields.h"
#include "model/state/node_maintenance.h"
#include "model/time/wall_time.h"

namespace holdfast::core {

using failover::GroupFacts;

// The database is now current on every node, and no rejoined node has written to it yet.
void GroupScheduler::on_ready() {
  for (auto& [id, departure] : departures_)
    if (departure.joins == 0) departure.joins = host_.database().get(node_path(id), node::Joins);
  std::erase_if(departures_, [&](const auto& departure) {
    return departure.second.joins == 0 || host_.database().get(node_path(departure.first), node::Stopping) ||
           in_maintenance(host_.database(), departure.first);
  });
}

// Counts each removed incarnation once towards QuarantineThreshold. `DepartedJoins` makes a late or repeated
// update harmless.
void GroupScheduler::count_departures() {
  const Tree& tree = host_.database();
  const uint64_t threshold = tree.get("cluster", cluster::QuarantineThreshold);
  const uint64_t duration_ms = tree.get("cluster", cluster::QuarantineDuration) * 1000;
  std::erase_if(departures_, [&](const auto& departure) {
    return tree.get(node_path(departure.first), node::DepartedJoins) >= departure.second.joins;
  });
  for (auto& [id, departure] : departures_) {
    const std::string path = node_path(id);
    const Tree::Key* node = tree.find(path);
    if (node == nullptr || std::exchange(departure.is_proposed, true)) continue;
    const uint64_t now_ms = host_.wall_time_ms();
    uint64_t since = node->get(node::DeparturesSince), count = node->get(node::Departures);
    if (!within_span(since, static_cast<uint64_t>(departures_period.ms()), now_ms)) since = now_ms, count = 0;
    ++count;
    Edit edit;
    if (const Value* counted = node->find(node::DepartedJoins))
      edit.require_equal(path, node::DepartedJoins, *counted);
    else
      edit.require_key(path).require_unset(path, node::DepartedJoins);
    edit.set(path, node::DepartedJoins, departure.joins)
        .set(path, node::Departures, count)
        .set(path, node::DeparturesSince, since);
    std::string cause = fmt::format("node '{}' left unexpectedly, {} within an hour", node_name(tree, id),
                                    counted(count, "time"));
    if (threshold != 0 && count >= threshold && duration_ms != 0) {
      edit.set(path, node::QuarantinedUntil, now_ms + duration_ms);
      cause += ": it gets groups only when no other node can take them (QuarantineThreshold)";
      host_.event("NODE_QUARANTINED", node_name(tree, id), "", "quarantined", cause);
    }
    host_.propose(edit.done(), std::move(cause), {});
  }
}

Edit record_returns(const Tree& tree, NodeSet members, NodeSet joined) {
  Edit edit;
  NodeSet returned,
      newcomers;  // A new server may still lack its configuration, so it attracts no running group.
  for (const NodeId id : members) {
    const std::string path = node_path(id);
    const Tree::Key& key = tree.key(path);
    if (key.get(node::ReturnedJoins) == key.get(node::Joins)) continue;
    edit.require_equal(path, node::Joins, key.get(node::Joins))
        .set(path, node::ReturnedJoins, key.get(node::Joins));
    if (key.find(node::ReturnedJoins) != nullptr || joined.contains(id)) returned.add(id);
    if (key.get(node::Joins) == 1) newcomers.add(id);
  }
  if (edit.empty()) return edit;
  tree.visit_children("groups", [&](std::string_view child, const Tree::Key& key) {
    const std::string name(child), path = group_path(name);
    if (const NodeSet failed_on(key.get(group::FailedOn)); !(failed_on & returned).empty())
      edit.require_key(path).set(path, group::FailedOn, (failed_on - returned).bits());
    if (key.get(group::Failed) && !returned.empty())
      edit.require_key(path).set(path, group::RetryAwaits, key.get(group::RetryAwaits) | returned.bits());
    const NodeId at{key.number(group::MoveTo, key.get(group::Owner))};
    failover::set_failback_nodes(tree, name, failover::failback_nodes(tree, name) | (returned - newcomers),
                                 members.contains(at) ? at : NodeId(), &edit);
  });
  return edit;
}

// This is committed before the node's `Joins`, so its executor never starts such a group.
void GroupScheduler::prepare_cold_start() {
  if (!std::exchange(has_formed_, false)) return;
  const Tree& tree = host_.database();
  for (const auto& name : tree.children("groups")) {
    const std::string path = group_path(name);
    const GroupFacts group = failover::read_group(tree, name);
    if (in_maintenance(tree, group.owner)) continue;  // the group is still running
    const auto resources = tree.resources_of(name);
    const bool stays_offline =
        tree.get(path, group::ColdStartSetting) == 1 || tree.get(path, group::Priority) == 0;
    Edit edit;
    if (stays_offline && failover::wanted_online(tree, group, resources)) {
      edit.set(path, group::PersistentState, false)
          .set(path, group::Reason, "the cluster started, and this group does not start by itself");
      for (const auto& resource : resources)
        if (tree.get(resource_path(resource), resource::PersistentState))
          edit.unset(resource_path(resource), resource::PersistentState);
    }
    if (!tree.get(path, group::PreferredOwners).empty())
      edit.set(path, group::ColdStartSince, host_.wall_time_ms())
          .set(path, group::ColdStartGeneration, group.generation);
    if (!edit.empty())
      propose({name}, edit.require_key(path).done(),
              fmt::format("prepare group '{}' for the start of the cluster", name));
  }
}

}  // namespace holdfast::core
