// Estimates the failover time of a group from past measurements.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time/time.h"
#include "ops/history/postmortem.h"

namespace holdfast::ops {

struct TakeoverTime {
  Duration expected;     // From the last heartbeat until the last resource is online.
  size_t failovers = 0;  // The number of measured node failures.
  size_t moves = 0;      // The number of measured moves, if there was no node failure.
};

// Returns nothing without a measurement. `until_start` is the time from a node's last heartbeat until its
// resources may start elsewhere.
std::optional<TakeoverTime> expected_takeover(const std::string& group, const std::vector<Failover>& known,
                                              Duration until_start);

}  // namespace holdfast::ops
