// Time spans that the database stores in wall-clock milliseconds. The clock of any node may be corrected by
// hours, so a span that begins in the future is ignored.
#pragma once

#include <algorithm>
#include <cstdint>
#include "base/time/time.h"

namespace holdfast::core {

// Maximum difference between synchronized clocks.
constexpr uint64_t clocks_apart_max_ms = uint64_t{5} * 60 * 1000;

// How long to sleep until a later wall time. At most a minute, because the clock may be set meanwhile.
constexpr Duration until_wall_time(uint64_t later_ms, uint64_t now_ms) {
  return Duration::milliseconds(static_cast<int64_t>(std::min<uint64_t>(later_ms - now_ms, 60'000)));
}

// A `since_ms` of 0 means that no period has started.
constexpr bool within_span(uint64_t since_ms, uint64_t length_ms, uint64_t now_ms) {
  const bool begun = since_ms != 0 && since_ms <= now_ms + clocks_apart_max_ms;
  return begun && (now_ms < since_ms || now_ms - since_ms < length_ms);
}

}  // namespace holdfast::core
