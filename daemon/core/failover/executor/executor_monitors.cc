// Assigns resources to monitors, and handles the death of a monitor.
#include <algorithm>

#include "base/assert.h"
#include "core/failover/executor/executor.h"
#include "model/properties/fields.h"
#include "model/state/left.h"

namespace holdfast::core {

using failover::ResourceFacts;

namespace {

constexpr const char* unsure = "?";  // Forces an update of the stored note.

}  // namespace

// R6.
void Executor::choose_monitor(const ResourceFacts& resource, Local& local) {
  HOLDFAST_ASSERT(!active(local));
  if (resource.separate_monitor) local.alone = false;
  std::string monitor = failover::monitor_of(host_.database(), resource, local.alone);
  if (monitor == local.monitor) return;
  close_instance(resource.name, local);
  local.monitor = std::move(monitor);
}

// Closes an inactive resource in its monitor.
void Executor::close_instance(const std::string& name, Local& local) {
  if (local.order == 0) return;
  if (ready(local)) {
    monitor::Order order;
    order.set_order(next_order_++);
    order.set_action(monitor::Order::CLOSE);
    order.set_resource(name);
    order.set_monitor(local.monitor);
    host_.order(std::move(order));
  }
  local.order = 0;
}

void Executor::end_idle_monitors() {
  std::set<std::string> needed;
  for (const auto& [name, local] : locals_)
    if (!local.monitor.empty() && ((active(local) && !local.machine.is<Machine::Orphaned>()) ||
                                   local.wanted || local.machine.awaits_cleanup()))
      needed.insert(local.monitor);
  for (const auto& gone : monitors_.need(needed))
    for (auto& [name, local] : locals_)
      if (local.monitor == gone) close_instance(name, local);
}

// The monitor or the cleanup has stopped the resources. Any that remain have failed to stop.
void Executor::monitor_died(const MonitorDied& death, Instant now) {
  const bool ran = monitors_.ready(death.monitor);
  monitors_.ended(death.monitor);
  for (auto& [name, local] : locals_) {
    Machine& machine = local.machine;
    if (local.monitor != death.monitor || machine.is<Machine::Orphaned>()) continue;
    local.order = 0;
    machine.note_uptime(now);
    const bool is_own = death.monitor == "resource/" + name;
    const bool cannot_start = !ran && !death.asked && local.wanted && !death.monitor.empty();
    if (death.unswept && active(local)) {
      machine.on_orphaned(fmt::format("the resource monitor died, and the cleanup failed: {}", death.why),
                          true);
    } else if (active(local) || cannot_start) {
      const Duration delay = failover::read_resource(host_.database(), name).restart_delay;
      machine.on_monitor_died(is_own || name == death.faulting_plugin, death.why, now + delay);
      local.alone =
          local.alone || (!is_own && machine.is<Machine::Crashed>() && name == death.faulting_plugin);
    }
    settle(name, local, now);
  }
  keep_left(death.left, now);
}

// R7. Only another cleanup can stop these resources.
void Executor::keep_left(const std::vector<Left>& left, Instant now) {
  std::map<std::string, std::string> found;
  for (const auto& one : left) append_item(found[one.resource], "; ", one.what);
  for (const auto& [name, what] : found) {
    Local& local = locals_[name];
    if (local.group.empty()) local.group = host_.database().get(resource_path(name), resource::Group);
    local.order = 0;
    local.machine.on_orphaned(what, false);
    settle(name, local, now);
  }
}

void Executor::left_swept(const LeftSwept& swept, Instant now) {
  for (auto& [name, local] : locals_) {
    if (swept.monitor == local.monitor) local.machine.on_examined();
    if (!local.machine.is<Machine::Orphaned>() || local.machine.awaits_cleanup() ||
        std::ranges::find(swept.left, name, &Left::resource) != swept.left.end())
      continue;
    local.machine.on_cleaned_up();
    settle(name, local, now);
  }
  keep_left(swept.left, now);
}

bool Executor::any_stuck(const std::vector<std::string>& resources) const {
  return std::any_of(resources.begin(), resources.end(), [&](const auto& name) {
    return locals_.at(name).machine.is_stuck() && !failover::is_unproven(host_.database(), name);
  });
}

// The first update of an incarnation renews or removes the earlier notes. After a reboot, nothing is left.
void Executor::renew_left(Edit& edit, uint64_t joins) {
  const Tree& tree = host_.database();
  for (const auto& name : tree.children("resources")) {
    const std::string path = failover::left_path(name, host_.self());
    if (!tree.exists(path)) continue;
    auto it = locals_.find(name);
    if (it == locals_.end() || !it->second.machine.is<Machine::Orphaned>()) {
      edit.remove(path);
      continue;
    }
    edit.set(path, left::Joins, joins);
    it->second.told = unsure;
  }
}

// Publishes the resources that failed to stop, so that no other node starts them, even if this node dies.
void Executor::publish_failed_stops() {
  if (publishing_failed_stops_ || !announced_) return;
  const Tree& tree = host_.database();
  Edit edit;
  std::string names;
  std::map<std::string, std::string> told;
  for (auto& [name, local] : locals_) {
    if (local.machine.is<Machine::Terminating>()) continue;  // A note stays while the stop is retried.
    const std::string now_left = local.machine.is_stuck() ? local.machine.message() : "";
    if (!local.told.empty() && !tree.exists(resource_path(name)))
      local.told.clear();  // The note was deleted too.
    if (now_left == local.told || !tree.exists(resource_path(name))) continue;
    const std::string path = failover::left_path(name, host_.self());
    edit.require_key(resource_path(name));
    if (now_left.empty()) {
      if (tree.exists(path)) edit.remove(path);
    } else {
      edit.set(path, left::What, now_left)
          .set(path, node::Joins, tree.get(node_path(host_.self()), node::Joins));
      if (!tree.find_value(path, left::Since)) edit.set(path, left::Since, host_.wall_time_ms());
    }
    told[name] = now_left;
    names += (names.empty() ? "'" : ", '") + name + "'";
  }
  if (told.empty()) return;
  publishing_failed_stops_ = true;
  host_.propose(edit.done(),
                fmt::format("record the resources that failed to stop on node '{}': {}",
                            node_name(tree, host_.self()), names),
                [this, told = std::move(told)](const Status& status) {
                  publishing_failed_stops_ = false;
                  wake_at_ = Instant{1};
                  // A resource was deleted or the outcome is unknown, so publish the notes again.
                  for (const auto& [name, text] : told)
                    if (auto it = locals_.find(name); it != locals_.end())
                      it->second.told = status ? text : unsure;
                });
}

}  // namespace holdfast::core
