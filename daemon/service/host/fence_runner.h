// Runs the fence agents that the core orders.
#pragma once
#include <atomic>
#include <functional>
#include <memory>
#include "core/cluster/event.h"

namespace holdfast {

// Not thread-safe. Each run has its own thread.
class FenceRunner {
 public:
  // `report` is called from other threads, possibly after this object is destroyed.
  explicit FenceRunner(std::function<void(core::Event)> report) : report_(std::move(report)) {}
  FenceRunner(const FenceRunner&) = delete;
  FenceRunner& operator=(const FenceRunner&) = delete;
  ~FenceRunner() { *wanted_ = *wanted_test_ = 0; }

  void execute(const core::FenceOrder& order);

 private:
  const std::function<void(core::Event)> report_;
  // The id of the newest order. Every other run kills its agent.
  const std::shared_ptr<std::atomic<uint64_t>> wanted_ = std::make_shared<std::atomic<uint64_t>>(0);
  const std::shared_ptr<std::atomic<uint64_t>> wanted_test_ = std::make_shared<std::atomic<uint64_t>>(0);
};

}  // namespace holdfast
