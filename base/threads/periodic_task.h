// A periodic task occupies a thread only while a step runs. A step may block without delaying other tasks.
#pragma once

#include <functional>
#include <utility>

#include "base/time/time.h"

namespace holdfast {

class PeriodicTask {
 public:
  // `step` returns its next due time, and never runs concurrently with itself. Call wake() to start the task.
  explicit PeriodicTask(std::function<Instant()> step) : step_(std::move(step)) {}
  ~PeriodicTask() { stop(); }
  PeriodicTask(const PeriodicTask&) = delete;
  PeriodicTask& operator=(const PeriodicTask&) = delete;

  // Schedules a step no later than `at`, or after the running step returns. Thread-safe.
  void wake(Instant at = {});
  // Waits for the current step to finish. No step runs afterwards.
  void stop();

 private:
  class Schedule;
  const std::function<Instant()> step_;
  // Guarded by the mutex of the schedule.
  Instant due_ = Instant::infinite();
  bool runs_ = false, stopped_ = false;
};

}  // namespace holdfast
