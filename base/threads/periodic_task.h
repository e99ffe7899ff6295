// A periodic task occupies a thread only while a step runs. A step may block without delaying other tasks.
#pragma once

#include <functional>
#include <utility>

#include "base/time/time.h"

namespace holdfast {

class PeriodicTask {
 public:
  // `step` returns when it is due next, and never runs beside itself. The first one waits for wake().
  explicit PeriodicTask(std::function<Instant()> step) : step_(std::move(step)) {}
  ~PeriodicTask() { stop(); }
  PeriodicTask(const PeriodicTask&) = delete;
  PeriodicTask& operator=(const PeriodicTask&) = delete;

  // A step begins by then at the latest, or when the present one has ended. From any thread.
  void wake(Instant at = {});
  // Waits for the current step to finish. No step runs afterwards.
  void stop();

 private:
  class Schedule;
  const std::function<Instant()> step_;
  // The schedule guards these.
  Instant due_ = Instant::infinite();
  bool runs_ = false, stopped_ = false;
};

}  // namespace holdfast
