// Adopts resources from the previous incarnation (docs/internals/protocols/maintenance.md). The monitor's
// states are accepted before the database is known, and are then evaluated normally.
#include <algorithm>
#include <utility>

#include "core/failover/executor/executor.h"
#include "model/state/group_state.h"
#include "model/state/supervised.h"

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

void Executor::publish_old_monitor() {
  const std::string node = node_path(host_.self());
  const auto [level, software] = monitors_.oldest();
  if (!announced_ || software == host_.database().get(node, node::OldMonitor) ||
      std::exchange(publishes_old_monitor_, true))
    return;
  Edit edit;
  if (software.empty())
    edit.unset(node, node::OldMonitor).unset(node, node::OldMonitorLevel);
  else
    edit.set(node, node::OldMonitor, software).set(node, node::OldMonitorLevel, level);
  host_.propose(edit.require_key(node).done(), "record the release of the resource monitors",
                [this](const Status&) { publishes_old_monitor_ = false; });
}

// A monitor reports a failure until the next start. The database shows whether the previous incarnation has
// already handled that failure, so that the resource must not restart in place for it (R8).
void Executor::recognize_old_failures(Instant now) {
  const Tree& tree = host_.database();
  for (auto& [name, local] : locals_) {
    if (active(local)) continue;
    const ResourceState state = resource_state(tree, name);
    const auto facts = failover::read_resource(tree, name);
    const auto group = failover::read_group(tree, facts.group);
    // The resource may have changed its group or type while holdfastd was down.
    if (state == ResourceState::offline || group.owner != host_.self()) local.replaced = true;
    if (state == ResourceState::offline) {
      local.started_here = false;
      local.machine.forget_failures();
    } else if (state == ResourceState::failed) {
      settle(name, local, now);
      if (!failover::failure_moves_group(tree, group, facts)) local.machine.cancel_restart(now);
    }
  }
}

}  // namespace holdfast::core
