// The clock of this machine as an Instant. Not for the core, which is handed its time.
#pragma once

#include <ctime>
#include "base/time/time.h"

namespace holdfast {

// Returns the time since boot, including suspend, from a clock that NTP does not adjust. Leases use this
// clock. CLOCK_BOOTTIME is unsuitable: an NTP client can slew it by up to 10% (chrony's maxslewrate).
Instant uptime_now();
void sleep_for(Duration time);

// `at` as CLOCK_BOOTTIME, by which the kernel's timers go, for what must happen then: never later, or never
// earlier, however that clock is steered until then.
enum class Never { later, earlier };
Instant to_kernel(Instant at, Never never);
// What CLOCK_BOOTTIME called `at`, of a program that goes by it.
Instant from_kernel(Instant at);
// The same for a span of time.
constexpr Duration steered(Duration left, Never never) {
  if (left.ns <= 0) return left;
  return never == Never::later ? left - left / 10 : left + left / 10;
}

// Where a thread has its time from, if not from the kernel: blocking code runs in virtual time by it.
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
