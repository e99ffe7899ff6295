// Reads the clocks of this machine. The core must not use these functions: it receives the time as input.
#pragma once

#include <ctime>
#include "base/time/time.h"

namespace holdfast {

// Returns the time since boot, including suspend, from a clock that NTP does not adjust. Leases use this
// clock. CLOCK_BOOTTIME is unsuitable: an NTP client can slew it by up to 10% (chrony's maxslewrate).
Instant uptime_now();
void sleep_for(Duration time);

// Converts `at` to CLOCK_BOOTTIME, which kernel timers use. The result is never later, or never earlier, than
// `at`, however that clock is slewed.
enum class Never { later, earlier };
Instant to_kernel(Instant at, Never never);
// Converts a CLOCK_BOOTTIME value to the clock of uptime_now().
Instant from_kernel(Instant at);
// Adjusts a duration for the maximum slew, as to_kernel() does.
constexpr Duration steered(Duration left, Never never) {
  if (left.ns <= 0) return left;
  return never == Never::later ? left - left / 10 : left + left / 10;
}

// Replaces the kernel's clocks for one thread, so that blocking code can run in virtual time.
class TimeSource {
 public:
  virtual ~TimeSource() = default;
  virtual Instant now() = 0;
  virtual Instant kernel_now() = 0;  // CLOCK_BOOTTIME
  virtual void sleep(Duration time) = 0;
};
extern thread_local TimeSource* time_source;

// Reads a clock of clock_gettime(2), such as CLOCK_REALTIME.
Duration read_clock(clockid_t clock);
inline uint64_t wall_clock_ms() {
  return static_cast<uint64_t>(read_clock(CLOCK_REALTIME).ms());
}

// True if a time service such as chrony keeps the wall clock correct.
bool wall_clock_is_synchronized();

}  // namespace holdfast
