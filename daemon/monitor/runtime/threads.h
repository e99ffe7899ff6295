// The monitor calls plug-ins on worker threads, which share only this lease and the queue of the main loop.
#pragma once

#include <algorithm>
#include <atomic>
#include <functional>
#include <memory>

#include "base/threads/loop_queue.h"
#include "base/threads/thread_pool.h"
#include "base/time/clock.h"
#include "base/time/time.h"

namespace holdfast::monitor {

// The node's working lease, renewed by grants on the main loop; read from every thread.
class Lease {
 public:
  // Only a later one than all before changes anything.
  void renew(Instant until) { until_ns_ = std::max(until_ns_.load(), until.ns); }
  // By a maintenance; the newest one counts.
  void prolong(Instant until) { prolonged_ns_ = until.ns; }
  // The service is gone: the others take its next life for the end of the lease that this one had.
  void keep_only_prolonged() { until_ns_ = 0; }
  Instant prolonged_until() const { return Instant{prolonged_ns_.load()}; }
  Instant until() const { return std::max(Instant{until_ns_.load()}, prolonged_until()); }
  bool valid(Instant now) const { return until() > now; }

 private:
  std::atomic<int64_t> until_ns_{0}, prolonged_ns_{0};
};

}  // namespace holdfast::monitor
