// Holds the next deadline of each resource, so that the cost of a wake-up does not depend on their number.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/time/time.h"

namespace holdfast::monitor {

class TimerQueue {
 public:
  // An earlier existing deadline is kept.
  void plan(const std::string& resource, Instant at) {
    const auto [place, fresh] = times_.try_emplace(resource, at);
    if (!fresh && place->second <= at) return;
    order_.erase({place->second, resource});
    place->second = at;
    order_.emplace(at, resource);
  }
  // Makes the resource due at once.
  void touch(const std::string& resource) { plan(resource, Instant()); }

  // Removes and returns the resources that are due.
  std::vector<std::string> take_due(Instant now) {
    std::vector<std::string> due;
    while (first() <= now) {
      due.push_back(std::move(order_.extract(order_.begin()).value().second));
      times_.erase(due.back());
    }
    return due;
  }
  Instant first() const { return order_.empty() ? Instant::infinite() : order_.begin()->first; }

 private:
  std::map<std::string, Instant> times_;
  std::set<std::pair<Instant, std::string>> order_;
};

}  // namespace holdfast::monitor
