// Listens to the kernel's events for the controllers of an NVMe disk. A target reports a lost reservation in
// this way within milliseconds.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/error.h"

namespace holdfast::nvme {

class EventWatch {
 public:
  // `devices` are the kernel's disks of one namespace. `on_event` runs on another thread, and must not block.
  // It is not called after the destructor has returned.
  static Result<std::unique_ptr<EventWatch>> start(std::vector<std::string> devices,
                                                   std::function<void()> on_event);
  ~EventWatch();

  // True if every controller has been connected without a break since start(). Only then does the kernel know
  // the outcome of all its writes.
  bool stayed_connected() const;

 private:
  class Listener;
  explicit EventWatch(std::shared_ptr<Listener> listener) : listener_(std::move(listener)) {}

  const std::shared_ptr<Listener> listener_;  // shared with the thread, which may hang in the kernel
};

}  // namespace holdfast::nvme
