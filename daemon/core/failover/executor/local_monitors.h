// Tracks which resource monitors should run on this node, and which do. holdfastd starts and stops them.
//
// The shared monitor is named "" and always runs. "resource/R" runs only resource R. "type/T" runs the other
// resources of type T. These run only while a resource needs them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/time/backoff.h"
#include "proto/monitor.pb.h"

namespace holdfast::core {

struct MonitorStarted {
  std::string monitor;
  uint32_t pid = 0;  // 0: unknown
};
// A part of a resource that may still run after its monitor has exited.
struct Left {
  std::string resource;
  std::string what;  // A description with the cause, for administrators.
};
// The monitor could not start or has exited. All of its resources have stopped, except those in `left`.
struct MonitorDied {
  std::string why;
  std::string monitor;
  std::string faulting_plugin;  // The resource whose plug-in crashed or hung, if known.
  bool asked = false;           // The exit was requested.
  std::vector<Left> left;
  bool unswept = false;  // The cleanup failed (`why`), so all resources may still run.
};
// The result of a repeated cleanup. It lists everything that remains on this node, so an omitted resource has
// stopped.
struct LeftSwept {
  std::vector<Left> left;
  std::optional<std::string> monitor = {};  // A monitor whose cleanup has now succeeded.
};

// The delay between two cleanup attempts.
constexpr Backoff pause_between_sweeps(Duration::seconds(1), Duration::seconds(30));

class LocalMonitors {
 public:
  // The monitors that should run in addition to the shared monitor.
  const std::set<std::string>& wanted() const { return wanted_; }
  // Sets the needed monitors, and returns those that must now exit.
  std::vector<std::string> need(const std::set<std::string>& names);
  void started(const MonitorStarted& started);
  void adopted(const monitor::Handover& handover);
  void ended(const std::string& name);

  bool ready(const std::string& name) const { return ready_.count(name) > 0; }
  uint32_t pid(const std::string& name) const;
  // The protocol version and the software of the oldest adopted monitor of another release, or 0 and "".
  std::pair<uint32_t, std::string> oldest() const;

 private:
  std::set<std::string> wanted_;
  std::set<std::string> ending_;  // These can start again only after they have exited.
  std::map<std::string, uint32_t> ready_;
  std::map<std::string, std::pair<uint32_t, std::string>> old_;
};

}  // namespace holdfast::core
