// Paces start orders. Hundreds of simultaneous starts would delay the lease and starve the running resources.
//
// A start waits only for a free processor, never for another start. Disks and addresses go first, because
// they mostly wait for I/O and other resources need them.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <string>
#include <vector>

#include "base/time/time.h"
#include "proto/monitor.pb.h"

namespace holdfast::monitor {

// Returns true if the run queue of the machine is short.
bool processors_have_room();

class StartQueue {
 public:
  // Even on a busy machine, a burst starts at once, one resource starts per interval, and the wait is
  // bounded.
  static constexpr int burst = 16;
  static constexpr Duration interval = Duration::milliseconds(10);
  static constexpr Duration wait_max = Duration::seconds(10);

  explicit StartQueue(std::function<bool()> has_room, int at_once = burst)
      : has_room_(std::move(has_room)), at_once_(at_once) {}

  // Returns the orders to execute now. Only starts are queued, and the orders of one resource keep their
  // sequence.
  std::vector<ToMonitor> add(ToMonitor message, Instant now);
  // Returns the orders of the next resource, or nothing if it must wait.
  std::vector<ToMonitor> next(Instant now);
  bool empty() const { return places_.empty(); }
  void clear() { first_.clear(), others_.clear(), places_.clear(); }

 private:
  struct Waiting {
    Instant since;
    bool first;
    std::vector<ToMonitor> orders;
  };
  std::list<Waiting>& line(bool first) { return first ? first_ : others_; }
  std::vector<ToMonitor> take(const std::string& resource);

  const std::function<bool()> has_room_;
  const int at_once_;
  std::list<Waiting> first_, others_;
  std::map<std::string, std::list<Waiting>::iterator> places_;
  Instant paid_until_;  // Advances by one interval for each start on a busy machine.
};

}  // namespace holdfast::monitor
