// When each resource of a monitor has to be looked at next, so that a wake-up costs the same however many
// there are.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/time/time.h"

namespace holdfast::monitor {

class Agenda {
 public:
  // By then at the latest.
  void plan(const std::string& resource, Instant at) {
    const auto [place, fresh] = times_.try_emplace(resource, at);
    if (!fresh && place->second <= at) return;
    order_.erase({place->second, resource});
    place->second = at;
    order_.emplace(at, resource);
  }
  // Something has happened to it.
  void touch(const std::string& resource) { plan(resource, Instant()); }

  // Those whose time has come; they are off the agenda then.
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
