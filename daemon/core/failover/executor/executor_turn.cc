// Decides when a group may start on its owner.
#include <algorithm>

#include "core/failover/executor/executor.h"
#include "model/properties/fields.h"
#include "model/state/group_state.h"

namespace holdfast::core {

using failover::GroupFacts;

// A group waits for GroupStartDelay, and then for its dependencies. GroupDependencyTimeout limits that wait,
// because a wrong order does less harm than never starting. A group that has begun to start is not checked
// again.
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
    host_.event("GROUP_STATE", group.name, "", "starts anyway",
                fmt::format("group '{}' is not online after GroupDependencyTimeout", missing));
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
