// Source: asks the service of this machine at each scrape, and listens to its events between them.
#pragma once

#include <atomic>
#include <mutex>
#include <string>
#include <thread>

#include "frontends/metrics/failover_count.h"

namespace holdfast::metrics {

class Source {
 public:
  explicit Source(std::string socket);
  ~Source();
  std::string collect() const;

 private:
  void listen();

  const std::string socket_;
  mutable std::mutex mutex_;  // guards the count
  FailoverCount failovers_;
  std::atomic<bool> stop_ = false;
  Instant looked_at_;  // of the listener alone
  std::thread listener_;
};

}  // namespace holdfast::metrics
