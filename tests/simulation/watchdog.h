// The watchdog of a simulated machine. Like Linux, it counts a close without disarm() as a feeding.
#pragma once

#include <functional>
#include <optional>
#include <utility>

#include "monitor/runtime/watchdog_feeder.h"
#include "simulation/scheduler.h"

namespace holdfast::sim {

class Watchdog final : public monitor::WatchdogDevice {
 public:
  Watchdog(Scheduler& time, std::function<void()> reset) : time_(time), reset_(std::move(reset)) {}

  std::optional<Armed> arm(Duration timeout) override {
    timeout_ = timeout;
    is_open_ = true;
    feed();
    return Armed{timeout, true};
  }
  void feed() override {
    expires_at_ = time_.now() + timeout_;
    time_.at(expires_at_, [this] {
      if (time_.now() >= expires_at_) reset_();
    });
  }
  void disarm() override {
    is_open_ = false;
    expires_at_ = Instant::infinite();
  }
  Duration load_promise() override { return promised_; }
  Status store_promise(Duration timeout) override {
    promised_ = timeout;
    return {};
  }

  void on_monitor_exit() {
    if (std::exchange(is_open_, false)) feed();
  }
  void on_power_loss() {
    disarm();
    promised_ = {};
  }

 private:
  Scheduler& time_;
  const std::function<void()> reset_;
  Duration timeout_, promised_;
  Instant expires_at_ = Instant::infinite();
  bool is_open_ = false;
};

}  // namespace holdfast::sim
