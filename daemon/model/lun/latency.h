// The time that a witness needs for a command.
#pragma once

#include <algorithm>
#include <array>

#include "base/time/time.h"

namespace holdfast::core {

// Zero means unknown.
struct WitnessLatency {
  Duration read, write;
};

// The median of the last five commands, so that a single slow command causes no warning.
class LatencyMeter {
 public:
  void add(Duration sample) {
    std::shift_right(samples_.begin(), samples_.end(), 1);
    samples_.front() = sample;
  }
  // Zero before the third command.
  Duration median() const {
    auto sorted = samples_;
    std::ranges::sort(sorted);
    return sorted[sorted.size() / 2];
  }
  // True if the last command differs so much from the median that further commands should follow soon.
  bool is_changing() const {
    const Duration newest = samples_.front(), usual = median();
    return std::max(newest, usual) > std::min(newest, usual) * 3 / 2 + noise;
  }

 private:
  static constexpr Duration noise = Duration::milliseconds(25);
  std::array<Duration, 5> samples_{};  // newest first
};

}  // namespace holdfast::core
