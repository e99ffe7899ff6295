// Chore: something that is done again and again, and has a thread only meanwhile. One may block: it delays no
// other.
#pragma once

#include <functional>
#include <utility>

#include "base/time/time.h"

namespace holdfast {

class Chore {
 public:
  // `step` returns when it is due next, and never runs beside itself. The first one waits for wake().
  explicit Chore(std::function<Instant()> step) : step_(std::move(step)) {}
  ~Chore() { stop(); }
  Chore(const Chore&) = delete;
  Chore& operator=(const Chore&) = delete;

  // A step begins by then at the latest, or when the present one has ended. From any thread.
  void wake(Instant at = {});
  // Waits for the step under way; there is no other.
  void stop();

 private:
  class Schedule;
  const std::function<Instant()> step_;
  // The schedule guards these.
  Instant due_ = Instant::infinite();
  bool runs_ = false, stopped_ = false;
};

}  // namespace holdfast
