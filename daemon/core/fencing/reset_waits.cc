#include "core/fencing/reset_waits.h"

#include "model/fencing/resets.h"
#include "model/properties/fields.h"
#include "model/state/node_maintenance.h"
#include "model/state/nodes.h"

namespace holdfast::core {

void ResetWaits::on_view(NodeSet members) {
  for (const NodeId member : members) absent_since_.erase(member);
}

void ResetWaits::on_time(const std::set<std::string>& groups, Instant now) {
  if (!take_due(now) || !host_.ready()) return;
  const Tree& tree = host_.database();
  const NodeSet members = host_.members();
  std::map<NodeId, Duration> waits;
  for (const auto& name : groups) {
    const NodeId owner{tree.get(group_path(name), group::Owner)};
    if (members.contains(owner) || in_maintenance(tree, owner)) continue;
    if (const Duration wait = reset_wait_of(tree, name); wait.ns > 0)
      waits[owner] = std::max(waits[owner], wait);
  }
  for (const auto& [node, wait] : waits) {
    const auto [since, is_new] = absent_since_.try_emplace(node, std::max(now, host_.guard_until()));
    if (is_new && host_.is_locker())
      host_.event("NODE_FENCE", node_name(tree, node), "", "waiting",
                  fmt::format("groups with AwaitReset wait {} s for the watchdog", (wait.ms() + 999) / 1000));
    const Instant over_at = since->second + wait;
    if (!waits_until(over_at, now) && host_.is_locker() && !is_proposing()) release(node, now);
  }
}

void ResetWaits::release(NodeId node, Instant now) {
  const std::string name = node_name(host_.database(), node);
  Edit edit;
  record_reset(host_.database(), node, &edit);
  propose(edit, fmt::format("the wait for the watchdog of node '{}' is over", name), now,
          [this, name] { host_.event("NODE_FENCE", name, "waiting", "reset", "the watchdog has expired"); });
}

}  // namespace holdfast::core
