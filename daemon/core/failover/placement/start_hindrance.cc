#include "core/failover/placement/start_hindrance.h"

#include "core/failover/placement/admission.h"
#include "core/failover/placement/policy.h"
#include "core/failover/placement/relation_state.h"
#include "model/relations/parallel.h"
#include "model/schema/objects.h"
#include "model/state/group_state.h"
#include "model/state/node_maintenance.h"

namespace holdfast::core {
namespace {

using failover::Hindrance;
using Kind = Hindrance::Kind;

// Returns a ban on the owner for which the scheduler finds no other node.
std::optional<Hindrance> ban_everywhere(const Situation& now, const failover::GroupFacts& group) {
  std::string ban = now.snapshot().relation_fitness(group.name, group.owner).text();
  if (ban.empty()) ban = start_ban(now, group, now.tree.resources_of(group.name));
  if (ban.empty() || admit(now, {MoveKind::relation, group.name, NodeSet::of(group.owner)}) ||
      (!now.relations().of(group.name).leader.empty() && admit(now, {MoveKind::follower_room, group.name})))
    return std::nullopt;
  return Hindrance{Kind::banned, group.name, ban, node_name(now.tree, group.owner)};
}

// Returns the maintenance that keeps a wanted resource of the group from starting.
std::optional<Hindrance> maintenance_of(const ClusterContext& now, const failover::GroupFacts& group) {
  for (const auto& name : failover::wanted_resources(now.tree, group)) {
    const auto resource = failover::condition_of(now.tree, group, name, now.members);
    if (resource.run != failover::Run::offline && !resource.has_failed()) continue;
    if (group.maintenance || resource.in_maintenance)
      return Hindrance{!group.maintenance                              ? Kind::resource_maintenance
                       : now.tree.get("cluster", cluster::Maintenance) ? Kind::cluster_maintenance
                                                                       : Kind::group_maintenance,
                       group.name, name, "", true};
  }
  return std::nullopt;
}

std::optional<Hindrance> hindrance_of_owner(const ClusterContext& now, const failover::GroupFacts& group) {
  const Tree& tree = now.tree;
  const std::string reason = tree.get(group_path(group.name), group::Reason);
  const std::string owner = node_name(tree, group.owner);
  if (group.failed) return Hindrance{Kind::failed, group.name, reason};
  if (!now.members.contains(group.owner))
    return in_maintenance(tree, group.owner)
               ? Hindrance{Kind::owner_away, group.name, maintenance_end(tree, group.owner), owner}
               : Hindrance{Kind::no_owner, group.name, reason};
  if (!group.move_to.is_none())
    return Hindrance{Kind::moving, group.name, "", node_name(tree, group.move_to)};
  if (tree.get(node_path(group.owner), node::Stopping))
    return Hindrance{Kind::owner_leaves, group.name, "", owner};
  return std::nullopt;
}

}  // namespace

std::optional<Hindrance> lasting_hindrance(const Tree& tree, const std::string& group, NodeSet members,
                                           uint64_t wall_ms) {
  return lasting_hindrance(Situation({tree, members, wall_ms}), group);
}

std::optional<Hindrance> lasting_hindrance(const Situation& now, const std::string& group) {
  using Visit = failover::Conditions::Visit;
  const Tree& tree = now.tree;
  const Tree::Key& key = tree.key(group_path(group));
  if (!failover::has_relations(key) && key.find(group::AntiAffinityClassNames) == nullptr)
    return std::nullopt;
  failover::RelationState state(tree, now.relations(), now.members, now.wall_ms);
  std::optional<Hindrance> found;
  const bool lasts = now.conditions().walk_required(group, [&](const std::string& name) {
    if (name != group && failover::is_parallel(tree, name)) return Visit::skip;
    if (const auto& down = now.conditions().of(name).down;
        name != group && down && down->kind != Kind::no_owner) {
      if (down->kind == Kind::failed_in_place && state.stop_cause(group))
        found = Hindrance{Kind::required, name, fmt::format("has the failed resource '{}'", down->detail)};
      return Visit::stop;
    }
    const failover::GroupFacts facts = failover::read_group(tree, name);
    if (!now.members.contains(facts.owner) || facts.moving()) return Visit::skip;
    found = ban_everywhere(now, facts);
    return found ? Visit::stop : state.stop_cause(name) ? Visit::descend : Visit::skip;
  });
  if (lasts && state.stop_cause(group) && (!found || found->kind == Kind::banned))
    found = state.stop_cause(group);
  if (found) found->needs_command = true;
  return found;
}

std::optional<Hindrance> start_hindrance(const Situation& now, const std::string& group) {
  const Tree& tree = now.tree;
  const failover::GroupFacts facts = failover::read_group(tree, group);
  const auto resources = tree.resources_of(group);
  if (auto found = maintenance_of(now, facts)) return found;
  if (auto found = hindrance_of_owner(now, facts)) return found;
  if (!failover::is_stopped(tree, resources, now.members)) return std::nullopt;
  if (auto found = lasting_hindrance(now, group)) return found;
  if (failover::has_relations(tree.key(group_path(group))) && now.conditions().of(group).should_run()) {
    failover::RelationState state(tree, now.relations(), now.members, now.wall_ms);
    if (auto found = state.start_hindrance(group)) {
      const auto maintenance = maintenance_of(now, failover::read_group(tree, found->group));
      return found->kind == Kind::required && maintenance ? maintenance : found;
    }
  }
  if (failover::cold_start_wait(tree, facts, now.wall_ms).ns > 0)
    return Hindrance{Kind::cold_start, group, tree.get(group_path(group), group::Reason)};
  if (const auto ban = start_ban(now, facts, resources); !ban.empty())
    return Hindrance{Kind::banned, group, ban, node_name(tree, facts.owner)};
  const std::string other = failover::awaited_group(tree, facts, now.members, {}, now.wall_ms);
  if (other.empty()) return std::nullopt;
  return Hindrance{Kind::dependency, other,
                   std::string(objects::to_string(derive_group_state(tree, other, now.members)))};
}

std::optional<Hindrance> awaited_on(const Situation& now, const failover::GroupFacts& group, NodeId node,
                                    const std::vector<std::string>& restarted) {
  std::optional<Hindrance> found;
  const auto check = [&](Kind kind, const std::vector<std::string>& names) {
    for (const auto& listed : names) {
      const std::string name = failover::group_on(now.tree, listed, node);
      const failover::GroupFacts other = failover::read_group(now.tree, name);
      if ((found && found->needs_command) || is_in(name, restarted) ||
          (!other.exists && kind == Kind::dependency) ||
          failover::runs_as_wanted(now.tree, other, now.members, now.wall_ms))
        continue;
      // A group that serves without being complete is in maintenance, or starts a resource that may hang.
      const failover::GroupCondition& condition = now.conditions().of(name);
      found = Hindrance{kind, name, "", "",
                        condition.down || condition.serves || maintenance_of(now, other) ||
                            now.conditions().required_down(name) || lasting_hindrance(now, name)};
    }
  };
  check(Kind::required, now.tree.get(group_path(group.name), group::Requires));
  if (!group.dependencies.empty() && now.tree.get("cluster", cluster::GroupDependencyTimeout) != 0)
    check(Kind::dependency, group.dependencies);
  return found;
}

}  // namespace holdfast::core
