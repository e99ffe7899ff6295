// Waits for the names that udev gives to a device. A dependency creates its device without waiting for udev,
// so a link such as /dev/md/NAME or /dev/disk/by-uuid/UUID can be missing or outdated at the next start.
#pragma once

#include <unistd.h>

#include "base/time/clock.h"
#include "sdk/host.h"

namespace holdfast::storage {

// udev can hang on a lost disk.
constexpr Duration udev_timeout = Duration::seconds(30);

// Calls `find`, which returns a Result, until it succeeds, udev is idle, `udev_timeout` has passed or the start
// is cancelled. Returns the last result. `find` must be safe to repeat.
template <typename Find>
auto retry_while_udev_is_busy(const sdk::Host& host, const Find& find) {
  const Instant deadline = uptime_now() + udev_timeout;
  const KeepWaiting keep_waiting = host.pending("Waiting for udev to name the device.");
  for (;; sleep_for(Duration::milliseconds(50))) {
    // This is read first, so that the last attempt sees all links.
    const bool is_busy = access("/run/udev/queue", F_OK) == 0;
    auto found = find();
    if (found || !is_busy || uptime_now() >= deadline || !keep_waiting()) return found;
  }
}

}  // namespace holdfast::storage
