#include "core/explain/explain_protection.h"

#include <algorithm>

#include "core/failover/placement/failover_time.h"
#include "model/properties/timing.h"
#include "model/relations/parallel.h"
#include "model/schema/objects.h"

namespace holdfast::core {
namespace {

uint32_t in_ms(Duration time) {
  return static_cast<uint32_t>(std::min<int64_t>(time.ms(), UINT32_MAX));
}

// The nodes from which the settings keep the group while all is well.
NodeSet forbidden_nodes(const Situation& now, const std::string& group) {
  NodeSet nodes = node_ids(now.tree) - objects::possible_owners(now.tree, group);
  if (failover::is_parallel(now.tree, group)) return nodes;
  const PlacementQuestion question = now.snapshot().joint_question(group, PlacementCause::manual, {});
  for (const auto& node : question.nodes)
    if (is_in(node.fitness.unfit, std::array{Unfit::not_possible, Unfit::apart}) ||
        (node.fitness.ok() && !node.can_take(question.enforced)))
      nodes.add(node.id);
  return nodes;
}

}  // namespace

void explain_protection(Takeovers& takeovers, const std::string& group, api::Explanation* out) {
  const Situation& now = takeovers.situation();
  api::Protection& protection = *out->mutable_protection();
  if (failover::is_instance(now.tree, group)) return;
  const bool is_parallel = failover::is_parallel(now.tree, group);
  const Takeover takeover =
      failover::is_running(now.tree, group, now.members) ? takeovers.after_any_failure(group) : Takeover();
  if (takeover.risk) {
    protection.set_problem(takeover.risk->text);
    protection.set_is_being_checked(takeover.risk->certainty == Risk::Certainty::unchecked);
  }
  if (!is_parallel) {
    const Timing timing = timing_from(now.tree);
    const auto time = expected_failover(now.tree, timing, now.tree.resources_of(group));
    protection.set_failover_ms(in_ms(time.value_or(Duration())));
    protection.set_wait_ms(in_ms(expected_wait(now.tree, timing, group)));
  }
  const auto risks = is_parallel ? std::map<NodeId, Risk>() : takeovers.standby_risks(group);
  const NodeSet forbidden = forbidden_nodes(now, group);
  for (api::NodeReason& node : *out->mutable_nodes()) {
    const NodeId id = node_named(now.tree, node.node());
    if (node.node() == out->owner() && now.members.contains(id)) continue;
    if (id == takeover.to && !node.can()) {
      node.set_can(true);
      node.set_why("takes over after other groups have moved");
    }
    node.set_may_not_own(!node.can() && forbidden.contains(id));
    const auto own = risks.find(id);
    std::optional<Risk> risk = own == risks.end() ? std::nullopt : std::optional(own->second);
    keep_worst(&risk, takeover.risk);
    if (!node.can())
      node.set_problem(node.why());
    else if (risk)
      node.set_problem(risk->text);
    node.set_is_being_checked(node.can() && risk && risk->certainty == Risk::Certainty::unchecked);
  }
}

}  // namespace holdfast::core
