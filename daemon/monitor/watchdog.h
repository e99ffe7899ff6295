// A watchdog device of Linux (Documentation/watchdog/watchdog-api.rst). It resets the machine when it is not
// fed for its timeout.
#pragma once

#include <string>
#include <utility>

#include "base/io/local_socket.h"
#include "monitor/runtime/watchdog_feeder.h"

namespace holdfast::monitor {

class Watchdog final : public WatchdogDevice {
 public:
  // `state_dir` keeps the reset promise, and must be on a file system that a reboot empties.
  Watchdog(std::string device, const std::string& state_dir)
      : device_(std::move(device)), promise_path_(state_dir + "/reset-promise") {}

  std::optional<Armed> arm(Duration timeout) override;
  void feed() override;
  void disarm() override;
  Duration load_promise() override;
  Status store_promise(Duration timeout) override;

  bool is_armed() const { return descriptor_.get() >= 0; }
  // Returns a warning for the administrator once, and otherwise an empty string.
  std::string take_warning() { return std::exchange(warning_, {}); }

 private:
  Result<Armed> open_device(Duration timeout);

  const std::string device_, promise_path_;
  Descriptor descriptor_;
  std::string warning_;
};

}  // namespace holdfast::monitor
