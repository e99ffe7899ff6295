// Timed waits must end on time although the wall clock steps back. This program reads a wall clock that is an
// hour ahead of the kernel's, as if the clock stepped back after each reading.
#include <gtest/gtest.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <chrono>
#include <future>
#include <thread>

#include "base/threads/periodic_task.h"
#include "base/threads/steady_condition.h"
#include "base/time/clock.h"

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): glibc's names are reserved
extern "C" int clock_gettime(clockid_t clock, timespec* time) noexcept {
  const auto result = static_cast<int>(syscall(SYS_clock_gettime, clock, time));
  if (result == 0 && clock == CLOCK_REALTIME) time->tv_sec += 3600;
  return result;
}

namespace holdfast {
namespace {

constexpr Duration short_wait = Duration::milliseconds(50);

TEST(ClockStep, APeriodicTaskRunsOnTime) {
  std::promise<void> stepped;
  PeriodicTask task([&] {
    stepped.set_value();
    return Instant::infinite();
  });
  task.wake(uptime_now() + short_wait);
  EXPECT_EQ(stepped.get_future().wait_for(std::chrono::seconds(60)), std::future_status::ready);
}

TEST(ClockStep, AFutureTimesOut) {
  std::promise<void> never;
  EXPECT_EQ(never.get_future().wait_for(std::chrono::milliseconds(50)), std::future_status::timeout);
}

TEST(ClockStep, AConditionTimesOut) {
  std::mutex mutex;
  SteadyCondition changed;
  std::unique_lock lock(mutex);
  const Duration begun = read_clock(CLOCK_MONOTONIC);
  EXPECT_FALSE(changed.wait_for(lock, short_wait, [] { return false; }));
  EXPECT_GE(read_clock(CLOCK_MONOTONIC) - begun, short_wait);
  EXPECT_FALSE(changed.wait_for(lock, Duration{INT64_MIN}, [] { return false; }));
}

TEST(ClockStep, ANotificationEndsTheLongestWait) {
  std::mutex mutex;
  SteadyCondition changed;
  bool is_done = false;
  std::unique_lock lock(mutex);
  std::thread notifier([&] {
    const std::lock_guard held(mutex);
    is_done = true;
    changed.notify_one();
  });
  EXPECT_TRUE(changed.wait_for(lock, Duration{INT64_MAX}, [&] { return is_done; }));
  lock.unlock();
  notifier.join();
}

}  // namespace
}  // namespace holdfast
