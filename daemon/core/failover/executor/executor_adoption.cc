// Resources that have outlived the last life of the service (docs/protocols/maintenance.md). They are taken
// as their monitor finds them, before the database is known; then they are judged like all others.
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
    // It had gone to another monitor just before, and this one had not closed it yet.
    if (active(local)) continue;
    local = Local();
    local.monitor = handover.hello().name();
    local.order = report.order();
    local.started_here = report.state() != monitor::OFFLINE;
    local.generation = report.generation();
    local.deadline = Instant::infinite();  // its monitor keeps the limits
    if (report.dirty()) {
      local.message = "it was being ended when the service came back";
      send(name, local, monitor::Order::TERMINATE, now);
      continue;
    }
    switch (report.state()) {
      case monitor::OFFLINE:
        local.phase = Phase::offline;
        break;
      case monitor::OFFLINE_PENDING:
        local.phase = Phase::offline_pending;
        break;
      default:
        local.phase = Phase::online_pending;
        on_report(report, now);
    }
  }
}

}  // namespace holdfast::core
