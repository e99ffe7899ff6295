// Assigns resources to monitors, and handles the death of a monitor.
#include <algorithm>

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
  if (local.phase == Phase::offline) local.phase = Phase::closed;
}

void Executor::end_idle_monitors() {
  std::set<std::string> needed;
  for (const auto& [name, local] : locals_)
    if (!local.monitor.empty() && ((active(local) && !local.left) || local.wanted || local.unswept))
      needed.insert(local.monitor);
  for (const auto& gone : monitors_.need(needed))
    for (auto& [name, local] : locals_)
      if (local.monitor == gone) close_instance(name, local);
}

// The monitor or the cleanup has stopped the resources. Any that remain have failed to stop.
void Executor::monitor_died(const MonitorDied& death, Instant now) {
  const bool ran = monitors_.ready(death.monitor);
  monitors_.ended(death.monitor);
  std::vector<Left> left = death.left;
  for (auto& [name, local] : locals_) {
    if (local.monitor != death.monitor || local.left) continue;
    if (death.unswept && active(local)) {
      left.push_back({name, fmt::format("the resource monitor died, and the cleanup failed: {}", death.why)});
      local.unswept = true;
      continue;
    }
    const bool cannot_start = !ran && !death.asked && local.wanted && !death.monitor.empty();
    const bool counts = local.phase == Phase::online || local.phase == Phase::online_pending ||
                        failing(local) || cannot_start;
    // The next monitor opens a failed resource at its next start.
    local.order = 0;
    if (local.phase != Phase::failed) local.phase = Phase::closed;
    local.play_failure = local.count_failure = false;
    local.published.clear();
    if (!counts) continue;
    const bool own = death.monitor == "resource/" + name;
    if (name == death.faulting_plugin || own) {
      local.alone = local.alone || !own;
      fail_resource(name, local, fmt::format("the resource monitor died: {}", death.why), now);
      continue;
    }
    const auto own_failures = local.failures;
    fail_resource(name, local, "the resource monitor died", now);
    // A monitor's death must not use up the restarts of a whole group, so this failure is not counted.
    local.phase = Phase::closed;
    local.exhausted = false;
    local.failures = own_failures;
    local.restarting = true;
    local.not_before = now + failover::read_resource(host_.database(), name).restart_delay;
  }
  keep_left(left);
}

// R7. Only another cleanup can stop these resources.
void Executor::keep_left(const std::vector<Left>& left) {
  std::map<std::string, std::string> found;
  for (const auto& one : left) {
    std::string& text = found[one.resource];
    append_item(text, "; ", one.what);
  }
  for (const auto& [name, what] : found) {
    Local& local = locals_[name];
    if (local.group.empty()) local.group = host_.database().get(resource_path(name), resource::Group);
    const std::string message = fmt::format("the resource failed to stop: {}", what);
    if (!local.left) host_.event("RESOURCE_STATE", name, "", "Failed", message);
    local.phase = Phase::stuck;
    local.left = true;
    local.order = 0;
    local.deadline = Instant::infinite();
    local.restarting = local.hangs = local.held = false;
    local.published.clear();
    local.message = message;
  }
}

void Executor::left_swept(const LeftSwept& swept) {
  for (auto& [name, local] : locals_) {
    if (swept.monitor == local.monitor) local.unswept = false;
    if (!local.left || local.unswept ||
        std::any_of(swept.left.begin(), swept.left.end(),
                    [&name = name](const Left& left) { return left.resource == name; }))
      continue;
    local.left = false;
    local.phase = local.exhausted ? Phase::failed : Phase::closed;
    local.message = "the resource has now stopped, after an earlier attempt failed";
    host_.event("RESOURCE_STATE", name, "Failed", "Offline", local.message);
  }
  keep_left(swept.left);
}

bool Executor::any_stuck(const std::vector<std::string>& resources) const {
  return std::any_of(resources.begin(), resources.end(), [&](const auto& name) {
    return locals_.at(name).phase == Phase::stuck && !failover::is_unproven(host_.database(), name);
  });
}

// The first update of an incarnation renews or removes the earlier notes. After a reboot, nothing is left.
void Executor::renew_left(Edit& edit, uint64_t joins) {
  const Tree& tree = host_.database();
  for (const auto& name : tree.children("resources")) {
    const std::string path = failover::left_path(name, host_.self());
    if (!tree.exists(path)) continue;
    auto it = locals_.find(name);
    if (it == locals_.end() || !it->second.left) {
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
    if (local.phase == Phase::terminating) continue;  // A note stays while the stop is retried.
    const std::string now_left = local.phase == Phase::stuck ? local.message : "";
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
