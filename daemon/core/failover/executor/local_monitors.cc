#include "core/failover/executor/local_monitors.h"

#include "base/version.h"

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
  if (handover.software() != version_text())
    old_[name] = {handover.hello().version_max(), handover.software()};
}

void LocalMonitors::ended(const std::string& name) {
  ready_.erase(name);
  ending_.erase(name);
  old_.erase(name);
}

std::pair<uint32_t, std::string> LocalMonitors::oldest() const {
  std::pair<uint32_t, std::string> found;
  for (const auto& [name, release] : old_)
    if (found.second.empty() || release < found) found = release;
  return found;
}

uint32_t LocalMonitors::pid(const std::string& name) const {
  auto it = ready_.find(name);
  return it == ready_.end() ? 0 : it->second;
}

}  // namespace holdfast::core
