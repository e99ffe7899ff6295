// A condition variable whose timeouts ignore steps of the wall clock. std::condition_variable uses the wall
// clock if libstdc++ was built for a glibc before 2.30, so a step back would prolong each wait by the step.
#pragma once

#include <pthread.h>

#include <algorithm>
#include <cerrno>
#include <mutex>

#include "base/time/clock.h"

namespace holdfast {

class SteadyCondition {
 public:
  using Lock = std::unique_lock<std::mutex>;

  SteadyCondition() {
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(&condition_, &attributes);
    pthread_condattr_destroy(&attributes);
  }
  ~SteadyCondition() { pthread_cond_destroy(&condition_); }
  SteadyCondition(const SteadyCondition&) = delete;
  SteadyCondition& operator=(const SteadyCondition&) = delete;

  void notify_one() { pthread_cond_signal(&condition_); }
  void notify_all() { pthread_cond_broadcast(&condition_); }

  // The forms without a predicate can return early.
  void wait(Lock& lock) { pthread_cond_wait(&condition_, lock.mutex()->native_handle()); }
  void wait(Lock& lock, auto is_done) {
    while (!is_done()) wait(lock);
  }
  void wait_for(Lock& lock, Duration limit) { wait_until(lock, deadline_after(limit)); }
  // Returns the last result of `is_done`.
  bool wait_for(Lock& lock, Duration limit, auto is_done) {
    const timespec deadline = deadline_after(limit);
    while (!is_done())
      if (!wait_until(lock, deadline)) return is_done();
    return true;
  }

 private:
  static timespec deadline_after(Duration limit) {
    constexpr int64_t second = Duration::seconds(1).ns;
    const int64_t now = read_clock(CLOCK_MONOTONIC).ns;
    const int64_t at = now + std::clamp<int64_t>(limit.ns, 0, INT64_MAX - now);
    return {at / second, at % second};
  }
  // Returns false after the deadline.
  bool wait_until(Lock& lock, const timespec& deadline) {
    return pthread_cond_timedwait(&condition_, lock.mutex()->native_handle(), &deadline) != ETIMEDOUT;
  }

  pthread_cond_t condition_;
};

}  // namespace holdfast
