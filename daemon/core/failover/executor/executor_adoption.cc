// Adopts resources from the previous incarnation (docs/internals/protocols/maintenance.md). The monitor's
// states are accepted before the database is known, and are then evaluated normally.
#include <algorithm>

#include "core/failover/executor/executor.h"
#include "core/failover/placement/policy.h"
#include "model/state/group_state.h"

namespace holdfast::core {

void Executor::adopt(const monitor::Handover& handover, Instant now) {
  adopted_ = true;
  monitors_.adopted(handover);
  for (const auto& report : handover.resources()) next_order_ = std::max(next_order_, report.order() + 1);
  for (const auto& report : handover.resources()) {
    const std::string& name = report.resource();
    Local& local = locals_[name];
    // The resource had just moved to another monitor, and this monitor had not closed it yet.
    if (active(local)) continue;
    local = Local();
    local.monitor = handover.hello().name();
    local.order = report.order();
    local.started_here = report.state() != monitor::OFFLINE;
    local.start.generation = report.generation();
    on_report(report, now, true);
  }
}

// A monitor reports a failure until the next start, even if the group has stopped since and lost its right
// to this node. Such a resource must not restart in place (R8).
void Executor::forget_old_starts() {
  for (const auto& [group, resources] : failover::index_groups(host_.database())) {
    if (failover::is_running(host_.database(), group, host_.members())) continue;
    for (const auto& name : resources) {
      const auto local = locals_.find(name);
      if (local == locals_.end() || active(local->second)) continue;
      local->second.started_here = false;
      if (resource_state(host_.database(), name) == ResourceState::offline)
        local->second.machine.forget_failures();
    }
  }
}

}  // namespace holdfast::core
