// The part of the placement input that comes from the relations between groups.
#include <algorithm>

#include "core/failover/placement/placement_snapshot.h"
#include "core/failover/placement/policy.h"
#include "core/failover/placement/relation_state.h"
#include "model/relations/parallel.h"
#include "model/state/group_state.h"

namespace holdfast::core {

NodeId PlacementSnapshot::next_owner_of(const std::string& group) const {
  const auto found = groups_.find(group);
  return found == groups_.end() ? NodeId() : found->second.at;
}

std::string PlacementSnapshot::first_on(const std::vector<std::string>& groups, NodeId node) const {
  const auto found = std::ranges::find_if(
      groups, [&](const auto& group) { return node_of(group) == node && conditions_.takes_room(group); });
  return found == groups.end() ? "" : *found;
}

bool PlacementSnapshot::runs_on(const std::string& group, NodeId node) const {
  return tree_.get(group_path(group), group::Owner) == node.value &&
         !failover::is_stopped(tree_, tree_.resources_of(group), members_);
}

// Returns an instance that the group requires on the node, and that will not come online there. An instance
// that is still starting does not count.
const std::string& PlacementSnapshot::missing_instance(const std::string& group, NodeId node) const {
  const auto [known, is_new] = missing_instances_.try_emplace({group, node});
  if (!is_new) return known->second;
  for (const auto& other : tree_.get(group_path(group), group::Requires)) {
    if (!failover::is_parallel(tree_, other)) continue;
    const std::string instance = failover::instance_name(tree_, other, node);
    const bool usable = failover::should_run(tree_, instance) &&
                        !tree_.get(group_path(instance), group::Retired) &&
                        derive_group_state(tree_, instance, members_) != GroupState::failed;
    known->second = usable ? missing_instance(other, node) : instance;
    if (!known->second.empty()) break;
  }
  return known->second;
}

// Applies all relations except SameNodeAs.
Fitness PlacementSnapshot::fitness_beside_others(const std::string& group, NodeId node) const {
  const failover::GroupLinks& links = relations_.of(group);
  // A leader that has lost its node, and will not start anywhere, needs a new node only for its followers.
  const auto has_no_instance = [&](const std::string& name) {
    return failover::is_parallel(tree_, name) && conditions_.of(name).down.has_value();
  };
  if (!links.followers.empty() && node_of(group).is_none() &&
      (!failover::wanted_online(tree_, failover::read_group(tree_, group), tree_.resources_of(group)) ||
       std::ranges::any_of(tree_.get(group_path(group), group::Requires), has_no_instance)))
    return {};
  if (const std::string other = first_on(links.apart_from, node); !other.empty())
    return {Unfit::apart, other};
  for (const auto& other : links.displaces)
    if (tree_.get(group_path(other), group::Owner) == node.value &&
        failover::cannot_be_stopped(tree_, other, members_) && !runs_on(group, node))
      return {Unfit::apart, other};
  if (const std::string& instance = missing_instance(group, node); !instance.empty())
    return {Unfit::no_instance, instance};
  return {};
}

Fitness PlacementSnapshot::relation_fitness(const std::string& group, NodeId node) const {
  if (!relations_.contains(group)) return {};
  if (const std::string& leader = relations_.of(group).leader; !leader.empty() && node_of(leader) != node)
    return {Unfit::not_with, leader};
  return fitness_beside_others(group, node);
}

// Returns the node as the follower would see it if its leader were there.
CandidateNode PlacementSnapshot::as_follower(const std::string& follower, NodeId id) const {
  CandidateNode node;
  node.id = id;
  if (!runs_on(follower, id)) {
    judge(&node, demands_of(tree_.resources_of(follower)));
    node.neighbour =
        tree_.get("cluster", cluster::ClusterEnforcedAntiAffinity) != 0 && has_neighbour(follower, id);
  }
  if (node.fitness.ok()) node.fitness = fitness_beside_others(follower, id);
  return node;
}

std::string PlacementSnapshot::stranded_follower(const std::string& leader, NodeId node) const {
  for (const auto& follower : relations_.of(leader).followers)
    if (failover::should_run(tree_, follower) && !as_follower(follower, node).can_take(true)) return follower;
  return {};
}

void PlacementSnapshot::add_penalties_of(const std::string& group, const Options& options,
                                         CandidateNode* node) const {
  const failover::GroupLinks& links = relations_.of(group);
  if (node->avoided_group.empty()) node->avoided_group = first_on(links.avoids, node->id);
  if (!options.ignores_yielding) {
    if (node->stops_group.empty()) node->stops_group = first_on(links.displaces, node->id);
    if (node->avoided_group.empty()) node->avoided_group = first_on(links.avoided_by, node->id);
  }
  for (const auto& other : tree_.get(group_path(group), group::Requires)) {
    if (!failover::is_parallel(tree_, other)) continue;
    const auto instance = failover::read_group(tree_, failover::instance_name(tree_, other, node->id));
    if (!failover::runs_as_wanted(tree_, instance, members_, wall_ms_))
      node->awaited_instance = instance.name;
  }
}

// A leader is placed for all of its followers, so their penalties count too.
void PlacementSnapshot::apply_relations(const std::string& group, const Options& options,
                                        CandidateNode* node) const {
  if (!node->fitness.ok() || !relations_.contains(group)) return;
  node->fitness = relation_fitness(group, node->id);
  if (!node->fitness.ok()) return;
  node->stops_group = stranded_follower(group, node->id);
  add_penalties_of(group, options, node);
  for (const auto& follower : relations_.of(group).followers) {
    if (follower != options.follower && !failover::should_run(tree_, follower)) continue;
    add_penalties_of(follower, options, node);
    const CandidateNode own = as_follower(follower, node->id);
    if (node->out_of_reach.empty()) node->out_of_reach = own.out_of_reach;
    if (follower != options.follower) continue;
    node->fitness = own.fitness;
    node->neighbour = node->neighbour || own.neighbour;
  }
}

PlacementQuestion PlacementSnapshot::joint_question(const std::string& group, PlacementCause cause,
                                                    NodeSet excluded) const {
  const std::string& leader = relations_.placed_with(group);
  return question(leader, tree_.resources_of(leader), cause, excluded,
                  {.only = {}, .follower = leader == group ? "" : group});
}

}  // namespace holdfast::core
