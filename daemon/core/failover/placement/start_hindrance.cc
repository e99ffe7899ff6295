#include "core/failover/placement/start_hindrance.h"

#include "core/failover/placement/admission.h"
#include "core/failover/placement/policy.h"
#include "core/failover/placement/relation_state.h"
#include "model/relations/parallel.h"

namespace holdfast::core {
namespace {

using failover::Hindrance;

// Returns a ban on the owner for which the scheduler finds no other node.
std::optional<Hindrance> ban_everywhere(const Situation& now, const failover::GroupFacts& group) {
  std::string ban = now.snapshot().relation_fitness(group.name, group.owner).text();
  if (ban.empty()) ban = start_ban(now, group, now.tree.resources_of(group.name));
  if (ban.empty() || admit(now, {MoveKind::relation, group.name, NodeSet::of(group.owner)}) ||
      (!now.relations().of(group.name).leader.empty() && admit(now, {MoveKind::follower_room, group.name})))
    return std::nullopt;
  return Hindrance{Hindrance::Kind::banned, group.name, ban, node_name(now.tree, group.owner)};
}

}  // namespace

std::optional<Hindrance> lasting_hindrance(const Tree& tree, const std::string& group, NodeSet members,
                                           uint64_t wall_ms) {
  using Visit = failover::Conditions::Visit;
  const Tree::Key& key = tree.key(group_path(group));
  if (!failover::has_relations(key) && key.find(group::AntiAffinityClassNames) == nullptr)
    return std::nullopt;
  const Situation now({tree, members, wall_ms});
  failover::RelationState state(tree, now.relations(), members, wall_ms);
  std::optional<Hindrance> found;
  const bool lasts = now.conditions().walk_required(group, [&](const std::string& name) {
    if (name != group && failover::is_parallel(tree, name)) return Visit::skip;
    if (name != group && !now.conditions().of(name).should_run()) return Visit::stop;
    const failover::GroupFacts facts = failover::read_group(tree, name);
    if (!members.contains(facts.owner) || facts.moving()) return Visit::skip;
    found = ban_everywhere(now, facts);
    return found ? Visit::stop : state.stop_cause(name) ? Visit::descend : Visit::skip;
  });
  if (lasts && state.stop_cause(group)) found = state.stop_cause(group);
  if (found) found->needs_command = true;
  return found;
}

}  // namespace holdfast::core
