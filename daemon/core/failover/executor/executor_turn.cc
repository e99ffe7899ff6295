// Order among groups: when it is a group's turn to start on the node that has it.
#include <algorithm>

#include "core/failover/executor/executor.h"
#include "model/properties/fields.h"
#include "model/state/group_state.h"

namespace holdfast::core {

using failover::GroupFacts;

// First GroupStartDelay, counted from when this node got the group; then the groups that it depends on, for
// GroupDependencyTimeout at most: a wrong order does less harm than a group that never starts. Whoever has
// begun to start is not asked again: what it depends on may end later without it.
bool Executor::its_turn(const GroupFacts& group, Instant now) {
  if (const Duration wait = failover::cold_start_wait(host_.database(), group, host_.wall_time_ms());
      wait.ns > 0) {
    wake(now + wait);
    return false;
  }
  Turn& turn = turns_[group.name];
  if (turn.generation != group.generation) turn = {group.generation, now, {}, false};
  if (turn.came) return true;
  if (now < turn.since + group.start_delay) {
    wake(turn.since + group.start_delay);
    return false;
  }
  const Tree& tree = host_.database();
  const std::string missing =
      group.dependencies.empty()
          ? ""
          : failover::awaited_group(tree, group, host_.members(), host_.arriving(), host_.wall_time_ms());
  if (!missing.empty()) {
    if (turn.waiting.is_never()) turn.waiting = now;
    const uint64_t limit_s = std::min(tree.get("cluster", cluster::GroupDependencyTimeout), infinite);
    const Instant until = turn.waiting + Duration::seconds(static_cast<int64_t>(limit_s));
    if (now < until) {
      wake(until);
      return false;
    }
    host_.event("GROUP_STATE", group.name, "", "starts all the same",
                "group '" + missing + "' is not online after GroupDependencyTimeout");
  }
  turn.came = true;
  return true;
}

void Executor::end_turn(const GroupFacts& group) {
  auto it = turns_.find(group.name);
  if (it == turns_.end()) return;
  it->second.came = false;
  it->second.waiting = {};
}

}  // namespace holdfast::core
