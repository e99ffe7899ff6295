// Adopts resources from the previous incarnation (docs/internals/protocols/maintenance.md). The monitor's
// states are accepted before the database is known, and are then evaluated normally.
#include <algorithm>

#include "core/failover/executor/executor.h"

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

}  // namespace holdfast::core
