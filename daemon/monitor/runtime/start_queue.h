// Orders that start resources wait here for their turn. Hundreds of them begun at once would keep the main
// loop from the lease, and the processors from what runs already.
//
// A start never waits for another one to end, which may block: only for a processor. Disks and addresses go
// first: they mostly wait for others, and the rest needs them.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <string>
#include <vector>

#include "base/time/time.h"
#include "proto/monitor.pb.h"

namespace holdfast::monitor {

// Do fewer threads wait for this machine's processors than it serves well?
bool processors_have_room();

class StartQueue {
 public:
  // However busy the machine is: so many resources at once, then one in each interval, and none waits longer.
  static constexpr int burst = 16;
  static constexpr Duration interval = Duration::milliseconds(10);
  static constexpr Duration wait_max = Duration::seconds(10);

  explicit StartQueue(std::function<bool()> has_room, int at_once = burst)
      : has_room_(std::move(has_room)), at_once_(at_once) {}

  // What is to be obeyed at once, in this order. Only starts are kept, and nothing overtakes an order of the
  // same resource.
  std::vector<ToMonitor> add(ToMonitor message, Instant now);
  // The orders of the resource whose turn it is; none when it has to wait.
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
  Instant paid_until_;  // an interval for each start that was let through without room
};

}  // namespace holdfast::monitor
