#include "base/time/clock.h"

#include <time.h>

#include <sys/timex.h>
#include <atomic>
#include <cerrno>

namespace holdfast {
namespace {

// Returns the time spent in suspend since boot: CLOCK_BOOTTIME minus CLOCK_MONOTONIC, which are slewed
// equally. Only a suspend changes it, so the cached value is used while it agrees with the readings.
int64_t asleep_ns() {
  constexpr int64_t exact_enough_ns = 20'000;
  constexpr int attempts_max = 100;  // each attempt can be interrupted between the readings
  static std::atomic<int64_t> known{0};
  for (int attempt = 1;; ++attempt) {
    const int64_t before = read_clock(CLOCK_MONOTONIC).ns, boot = read_clock(CLOCK_BOOTTIME).ns,
                  after = read_clock(CLOCK_MONOTONIC).ns;
    const int64_t least = boot - after, most = boot - before;
    if (const int64_t last = known.load(std::memory_order_relaxed); least <= last && last <= most)
      return last;
    if (most - least > exact_enough_ns && attempt < attempts_max) continue;
    known.store(most, std::memory_order_relaxed);
    return most;
  }
}

Instant kernel_now() {
  return time_source != nullptr ? time_source->kernel_now() : Instant{read_clock(CLOCK_BOOTTIME).ns};
}

}  // namespace

thread_local TimeSource* time_source = nullptr;

Instant uptime_now() {
  if (time_source != nullptr) return time_source->now();
  return {read_clock(CLOCK_MONOTONIC_RAW).ns + asleep_ns()};
}

void sleep_for(Duration time) {
  if (time_source != nullptr) return time_source->sleep(time);
  timespec left{static_cast<time_t>(time.ns / 1'000'000'000), static_cast<long>(time.ns % 1'000'000'000)};
  while (time.ns > 0 && clock_nanosleep(CLOCK_MONOTONIC, 0, &left, &left) == EINTR) {
  }
}

Instant to_kernel(Instant at, Never never) {
  if (at.ns <= 0 || at >= Instant::infinite()) return at;
  const Instant out = kernel_now() + steered(at - uptime_now(), never);
  return out.ns > 0 ? out : Instant{1};
}

Instant from_kernel(Instant at) {
  if (at.ns <= 0 || at >= Instant::infinite()) return at;
  const Instant out = uptime_now() + (at - kernel_now());
  return out.ns > 0 ? out : Instant{1};  // 0 means never
}

Duration read_clock(clockid_t clock) {
  timespec time{};
  clock_gettime(clock, &time);
  return Duration::seconds(time.tv_sec) + Duration{time.tv_nsec};
}

bool wall_clock_is_synchronized() {
  timex clock{};
  return adjtimex(&clock) != TIME_ERROR && (clock.status & STA_UNSYNC) == 0;
}

}  // namespace holdfast
