#include "core/failover/placement/relation_state.h"

#include <algorithm>

#include "core/failover/placement/policy.h"
#include "model/relations/parallel.h"
#include "model/state/group_state.h"
#include "model/state/node_maintenance.h"
#include "model/state/supervised.h"

namespace holdfast::core::failover {
bool cannot_be_stopped(const Tree& tree, const std::string& group, NodeSet members) {
  const GroupFacts facts = read_group(tree, group);
  const auto resources = tree.resources_of(group);
  return facts.stuck() || (facts.maintenance && !is_stopped(tree, resources, members)) ||
         !running_in_maintenance(tree, resources).empty();
}

NodeId next_owner(const Tree& tree, const Tree::Key& group, NodeSet members) {
  const NodeId move_to{group.get(group::MoveTo)}, owner{group.get(group::Owner)};
  const bool stays = move_to.is_none() || group.get(group::Maintenance) ||
                     tree.get("cluster", cluster::Maintenance) ||
                     (members.contains(owner) ? !members.contains(move_to) : in_maintenance(tree, owner));
  return stays ? owner : move_to;
}

NodeId RelationState::destination(const std::string& group) const {
  return next_owner(tree_, tree_.key(group_path(relations_.placed_with(group))), members_);
}

bool RelationState::occupies(const std::string& group, NodeId node) const {
  return destination(group) == node && conditions_.takes_room(group);
}

bool RelationState::will_stop(const std::string& group) {
  const GroupFacts facts = read_group(tree_, group);
  if (leaves_owner(tree_, facts, members_)) return true;
  if (facts.maintenance || !members_.contains(facts.owner)) return false;
  if (facts.released()) return true;
  const auto wanted = wanted_resources(tree_, facts);
  const auto restarts = [&](const std::string& name) {
    const Tree::Key& key = tree_.key(resource_path(name));
    const uint64_t request = restart_request(tree_, key);
    if (request == 0 || request == key.get(resource::RestartDone)) return false;
    const ResourceCondition resource = condition_of(tree_, facts, name, members_);
    return resource.run != Run::offline && !resource.is_excused;
  };
  return wanted.empty() || std::ranges::any_of(wanted, restarts) ||
         (stop_cause(group) && running_in_maintenance(tree_, tree_.resources_of(group)).empty());
}

// Returns a predicate such as "has failed", or an empty string if the dependents may keep running.
const std::string& RelationState::outage_of(const std::string& group) {
  const auto [known, is_new] = outages_.try_emplace(group);
  if (!is_new) return known->second;
  const GroupFacts facts = read_group(tree_, group);
  const bool serving = conditions_.of(group).serves;
  if (serving && !will_stop(group)) return known->second;
  return known->second = !facts.exists               ? "does not exist"
                         : facts.failed              ? "has failed"
                         : !should_run(tree_, group) ? "was taken offline"
                         : facts.moving()            ? "is moving"
                         : serving                   ? "is about to stop"
                                                     : "is not online";
}

std::optional<Hindrance> RelationState::find_stop_cause(const GroupFacts& group) {
  using Kind = Hindrance::Kind;
  const Tree::Key& key = tree_.key(group_path(group.name));
  const GroupLinks& links = relations_.of(group.name);
  if (key.get(group::Retired)) return Hindrance{Kind::retired, group.name};
  if (group.owner.is_none()) return std::nullopt;
  if (!links.leader.empty() && (destination(links.leader) != group.owner ||
                                tree_.get(group_path(links.leader), group::Owner) != group.owner.value))
    return Hindrance{Kind::leader, links.leader};
  for (const auto& other : links.apart_from)
    if (occupies(other, group.owner)) return Hindrance{Kind::rival, other, "", node_name(tree_, group.owner)};
  for (const auto& name : key.get(group::Requires)) {
    const std::string other = group_on(tree_, name, group.owner);
    if (const std::string& outage = outage_of(other); !outage.empty())
      return Hindrance{Kind::required, other, outage};
  }
  return std::nullopt;
}

const std::optional<Hindrance>& RelationState::stop_cause(const std::string& group) {
  const auto [known, is_new] = stop_causes_.try_emplace(group);
  if (is_new && relations_.contains(group)) known->second = find_stop_cause(read_group(tree_, group));
  return known->second;
}

std::optional<Hindrance> RelationState::start_hindrance(const std::string& group, NodeSet arriving) {
  if (!relations_.contains(group)) return std::nullopt;
  if (const auto& cause = stop_cause(group)) return cause;
  if (const std::string& leader = relations_.of(group).leader;
      !leader.empty() && cold_start_wait(tree_, read_group(tree_, leader), wall_ms_).ns > 0)
    return Hindrance{Hindrance::Kind::leader_cold_start, leader};
  GroupFacts facts = read_group(tree_, group);
  if (facts.owner.is_none()) return std::nullopt;
  facts.dependencies = tree_.get(group_path(group), group::Requires);
  const std::string other = awaited_group(tree_, facts, members_, arriving, wall_ms_);
  if (other.empty()) return std::nullopt;
  return Hindrance{Hindrance::Kind::required, other, "is not completely online"};
}

bool RelationState::stops_unplanned(const GroupFacts& group) const {
  if (group.failed || group.failover_wanted() || (group.moving() && moves_after_failure(tree_, group)))
    return true;
  // The failover of another group waits for this stop. `group online` removes the Reason, and is planned.
  return std::ranges::any_of(relations_.of(group.name).apart_from, [&](const std::string& other) {
    return occupies(other, group.owner) && tree_.find_value(group_path(other), group::Reason) != nullptr &&
           moves_after_failure(tree_, read_group(tree_, relations_.placed_with(other)));
  });
}

std::vector<GroupFacts> RelationState::stoppable_dependents(const GroupFacts& group) const {
  const GroupLinks& links = relations_.of(group.name);
  std::vector<GroupFacts> found;
  for (const auto& name : links.dependents) {
    GroupFacts other = read_group(tree_, name);
    if (!members_.contains(other.owner) || (!links.definition.empty() && other.owner != group.owner))
      continue;
    // A stopping node also stops the groups that are in maintenance.
    const bool node_stops = tree_.get(node_path(other.owner), node::Stopping);
    if (!other.stuck() && (node_stops || !(other.maintenance || cannot_be_stopped(tree_, name, members_))))
      found.push_back(std::move(other));
  }
  return found;
}

std::string RelationState::unwanted_neighbour(const std::string& group) const {
  const auto& avoided = relations_.of(group).avoids;
  if (avoided.empty() || !should_run(tree_, group)) return {};
  const NodeId node = destination(group);
  const auto found = std::ranges::find_if(avoided, [&](const auto& other) { return occupies(other, node); });
  return found == avoided.end() || !members_.contains(node) ? "" : *found;
}

}  // namespace holdfast::core::failover
