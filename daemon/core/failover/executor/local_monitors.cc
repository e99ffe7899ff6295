#include "core/failover/executor/local_monitors.h"

namespace holdfast::core {

std::vector<std::string> LocalMonitors::need(const std::set<std::string>& names) {
  std::vector<std::string> gone;
  for (const auto& name : wanted_)
    if (!names.count(name)) gone.push_back(name);
  for (const auto& name : gone) {
    wanted_.erase(name);
    ready_.erase(name);
    ending_.insert(name);
  }
  for (const auto& name : names)
    if (!ending_.count(name)) wanted_.insert(name);
  return gone;
}

void LocalMonitors::started(const MonitorStarted& started) {
  // A monitor may have sent its greeting just before it was asked to exit.
  if (started.monitor.empty() || wanted_.count(started.monitor)) ready_[started.monitor] = started.pid;
}

void LocalMonitors::adopted(const monitor::Handover& handover) {
  const std::string& name = handover.hello().name();
  if (!name.empty()) wanted_.insert(name);
  started({name, handover.pid()});
}

void LocalMonitors::ended(const std::string& name) {
  ready_.erase(name);
  ending_.erase(name);
}

uint32_t LocalMonitors::pid(const std::string& name) const {
  auto it = ready_.find(name);
  return it == ready_.end() ? 0 : it->second;
}

}  // namespace holdfast::core
