// Spans of time that the database keeps, in milliseconds of clocks on the wall: those of several nodes, any
// of which may be corrected by hours. What begins later than now was noted by a clock that was wrong then, or
// is wrong now, and binds nobody.
#pragma once

#include <algorithm>
#include <cstdint>
#include "base/time/time.h"

namespace holdfast::core {

// Clocks that are kept are never so far apart.
constexpr uint64_t clocks_apart_max_ms = uint64_t{5} * 60 * 1000;

// How long to sleep until a later wall time. At most a minute, because the clock may be set meanwhile.
constexpr Duration until_wall_time(uint64_t later_ms, uint64_t now_ms) {
  return Duration::milliseconds(static_cast<int64_t>(std::min<uint64_t>(later_ms - now_ms, 60'000)));
}

// 0: nothing has begun.
constexpr bool within_span(uint64_t since_ms, uint64_t length_ms, uint64_t now_ms) {
  const bool begun = since_ms != 0 && since_ms <= now_ms + clocks_apart_max_ms;
  return begun && (now_ms < since_ms || now_ms - since_ms < length_ms);
}

}  // namespace holdfast::core
