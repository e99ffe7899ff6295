#include "core/failover/placement/node_failures.h"

#include "core/failover/placement/history.h"
#include "core/failover/placement/policy.h"
#include "model/codes/codes.h"
#include "model/time/wall_time.h"

namespace holdfast::core {

NodeSet nodes_with_failures(const Tree& tree, const std::string& group, uint64_t wall_ms) {
  const Tree::Key& key = tree.key(group_path(group));
  const uint64_t period_ms = failover::failover_period_ms(key), generation = key.get(group::Generation);
  const std::string last_cause =
      key.get(group::OwnerCauseGeneration) == generation ? key.get(group::OwnerCause) : "";
  NodeSet nodes;
  for (const auto& move : read_history(tree, group)) {
    const std::string& cause = move.generation == generation && move.cause.empty() ? last_cause : move.cause;
    if (!move.from.is_none() && cause == owner_cause::resource &&
        within_span(move.wall_ms, period_ms, wall_ms))
      nodes.add(move.from);
    if (move.to.is_none()) continue;
    nodes.remove(move.to);
    if (move.failed_ms != 0 && within_span(move.failed_ms, period_ms, wall_ms)) nodes.add(move.to);
  }
  return nodes;
}

}  // namespace holdfast::core
