// Exponential backoff: each pause is twice the previous pause, up to a limit.
#pragma once

#include <algorithm>
#include <utility>

#include "base/time/time.h"

namespace holdfast {

class Backoff {
 public:
  constexpr Backoff(Duration first, Duration longest) : first_(first), longest_(longest), next_(first) {}

  Duration next() { return std::exchange(next_, std::min(next_ * 2, longest_)); }
  void start_over() { next_ = first_; }

 private:
  Duration first_, longest_, next_;
};

}  // namespace holdfast
