// LocalMonitors: which resource monitors there should be on this node, and which there are. Bookkeeping of
// the executor; the service makes it true.
//
// A monitor has a name: "" is the shared one, which the service starts by itself and keeps; "resource/R" runs
// R alone, "type/T" all resources of type T that have none of their own. The others are started when a
// resource needs them and end when none does.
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
// Something of a resource that could not be ended although its monitor is gone: it may still run.
struct Left {
  std::string resource;
  std::string what;  // for people: what it is and why it does not end
};
// And everything it held was terminated or swept, but for `left`; or it could not be started.
struct MonitorDied {
  std::string why;
  std::string monitor;
  std::string culprit;  // the resource whose plug-in crashed or hung in it; empty: nobody knows
  bool asked = false;   // it was not wanted any more
  std::vector<Left> left;
  bool unswept = false;  // the sweep itself failed (`why`): all that it ran may still run
};
// What monitors left behind was swept again. All that is left on this node now: a resource that was left
// before and is not named any more has ended at last.
struct LeftSwept {
  std::vector<Left> left;
  std::optional<std::string> monitor = {};  // one that was `unswept`, and is swept now
};

// Between two sweeps of it.
constexpr Backoff pause_between_sweeps(Duration::seconds(1), Duration::seconds(30));

class LocalMonitors {
 public:
  // Those that should run beside the shared one.
  const std::set<std::string>& wanted() const { return wanted_; }
  // What resources need now. Returns those that nobody needs any more: they end, with all that is open there.
  std::vector<std::string> need(const std::set<std::string>& names);
  void started(const MonitorStarted& started);
  void adopted(const monitor::Handover& handover);
  void ended(const std::string& name);

  bool ready(const std::string& name) const { return ready_.count(name) > 0; }
  uint32_t pid(const std::string& name) const;

 private:
  std::set<std::string> wanted_;
  std::set<std::string> ending_;  // not wanted any more; wanted again only after their end
  std::map<std::string, uint32_t> ready_;
};

}  // namespace holdfast::core
