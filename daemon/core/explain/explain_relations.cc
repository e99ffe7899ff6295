#include "core/explain/explain_relations.h"

#include "base/text/shell_word.h"
#include "core/failover/placement/policy.h"
#include "core/failover/placement/relation_state.h"
#include "model/relations/parallel.h"
#include "model/schema/objects.h"

namespace holdfast::core {

void explain_relations(const Situation& around, const std::string& group, api::Explanation* out) {
  const Tree& tree = around.tree;
  const failover::Relations& relations = around.relations();
  if (!relations.contains(group) || failover::is_parallel(tree, group)) return;
  failover::RelationState state(tree, relations, around.members, around.wall_ms);
  const auto facts = failover::read_group(tree, group);
  const auto is_stopped = [&](const std::string& name) {
    return failover::is_stopped(tree, tree.resources_of(name), around.members);
  };
  const bool stopped = is_stopped(group);
  if (failover::should_run(tree, group)) {
    if (const auto& cause = state.stop_cause(group); cause && !stopped) out->add_because(cause->text());
    for (const auto& other : relations.of(group).displaces)
      if (stopped && failover::read_group(tree, other).owner == facts.owner && !is_stopped(other))
        out->add_because(fmt::format("the group starts after group '{}' has stopped (ApartFrom)", other));
  }
  if (!stopped && state.will_stop(group) && !state.stops_unplanned(facts))
    for (const auto& other : state.stoppable_dependents(facts))
      if (!is_stopped(other.name))
        out->add_because(fmt::format("the group stops after group '{}', which requires it", other.name));
}

void explain_instances(const ClusterContext& around, const std::string& group, api::Explanation* out) {
  const Tree& tree = around.tree;
  const NodeSet possible = objects::possible_owners(tree, group);
  for (const NodeId id : node_ids(tree)) {
    auto* node = out->add_nodes();
    node->set_node(node_name(tree, id));
    node->set_can(possible.contains(id) && around.members.contains(id));
    if (!node->can()) {
      node->set_why(possible.contains(id) ? "is down" : "is not a possible owner");
      continue;
    }
    const std::string instance = failover::instance_name(tree, group, id);
    const GroupState state = derive_group_state(tree, instance, around.members);
    node->set_can(state != GroupState::failed);
    node->set_why(fmt::format("has the instance '{}', which is {}", instance, objects::to_string(state)));
    if (state != GroupState::online && failover::is_instance(tree, instance))
      out->add_because(fmt::format("instance '{}' is {}. Show the cause with: holdfast why group {}",
                                   instance, objects::to_string(state), shell_word(instance)));
  }
}

}  // namespace holdfast::core
