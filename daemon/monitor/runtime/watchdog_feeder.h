// Decides when the shared monitor arms, feeds and disarms the watchdog. While the node has promised a reset
// (docs/internals/protocols/node-fencing.md), the device is touched only with a valid lease.
#pragma once

#include <optional>

#include "base/error.h"
#include "base/time/time.h"
#include "proto/monitor.pb.h"

namespace holdfast::monitor {

// The watchdog of a machine. The device stays armed when the monitor exits without disarm().
class WatchdogDevice {
 public:
  struct Armed {
    Duration timeout;               // as the device reports it
    bool survives_monitor = false;  // the device stays armed when the monitor is killed
  };
  virtual ~WatchdogDevice() = default;

  // Opens the device, which also feeds it. Reports a failure itself, and then returns nothing.
  virtual std::optional<Armed> arm(Duration timeout) = 0;
  virtual void feed() = 0;
  virtual void disarm() = 0;
  // The promised timeout, or zero. The stored value outlives every process, and is lost at a reboot.
  virtual Duration load_promise() = 0;
  virtual Status store_promise(Duration timeout) = 0;
};

struct WatchdogSettings {
  WatchdogDevice* device = nullptr;  // null without a watchdog; must outlive the feeder
  Duration timeout;
  bool is_deferred = false;  // the device is armed only after allow_arming()
};

class WatchdogFeeder {
 public:
  explicit WatchdogFeeder(const WatchdogSettings& settings);

  void allow_arming() { settings_.is_deferred = false; }
  // Arms or feeds the device if that is due and allowed.
  void tick(bool has_lease, Instant now);
  Instant next_deadline(bool has_lease) const;
  // Makes or withdraws the promise. Returns the answer for holdfastd, unless it has that answer already. An
  // error means that the promise is unchanged; the next call tries again.
  std::optional<WatchdogReport> obey(const ResetRequest& request, Status* error);
  // A new holdfastd numbers its requests from the start.
  void on_new_service() { reported_.reset(); }
  // Call when the monitor exits with all resources stopped.
  void disarm_unless_promised();

 private:
  bool may_touch_device(bool has_lease) const;

  WatchdogSettings settings_;
  Duration promised_;
  bool has_tried_to_arm_ = false;
  std::optional<WatchdogDevice::Armed> armed_;
  Instant feed_at_;
  std::optional<std::pair<uint64_t, uint32_t>> reported_;  // request and timeout
};

}  // namespace holdfast::monitor
