// Runs the health programs of groups.
#pragma once
#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>
#include "core/cluster/event.h"

namespace holdfast {

// Not thread-safe. Each run has its own thread, so a program that hangs delays no other check.
class HealthPrograms {
 public:
  // `report` is called from other threads, possibly after this object is destroyed.
  HealthPrograms(std::string node_name, std::function<void(core::Event)> report)
      : node_name_(std::move(node_name)), report_(std::move(report)) {}

  // Starts the programs that are due and not running. Returns the time of the next call.
  Instant start_due(const std::vector<core::HealthCheck>& checks);

 private:
  struct Runs {
    Instant started_at;
    std::atomic<bool> is_running = false;
    std::string last_failure;  // belongs to the thread of the run
  };

  const std::string node_name_;
  const std::function<void(core::Event)> report_;
  std::map<std::string, std::shared_ptr<Runs>> runs_;  // by group
};

}  // namespace holdfast
