// What the cluster service tells by itself: its state and its events, through every restart of it.
#pragma once

#include <functional>
#include <vector>

#include "base/error.h"
#include "proto/api.pb.h"

namespace holdfast::dbus {

struct News {
  Result<api::Status> status;  // an error: the service is away
  std::vector<api::Event> events;
};

// Where a reader of events is. With the history that the service keeps he goes on there after a break.
struct Position {
  uint64_t boottime_ns = 0;
  uint64_t number = 0;  // begins with 1 in each life of the service

  bool is_past(const api::Event& event) const;
  // How many came between, and are no longer known; of a life that ended meanwhile nobody knows how many it
  // had.
  uint64_t missed_before(const api::Event& event) const;
};

// Never returns; for a thread of its own. `tell` may block: what happens meanwhile waits in the cluster
// service, and when that is too much the next event says how many were dropped.
[[noreturn]] void follow(const std::function<void(News)>& tell);

}  // namespace holdfast::dbus
