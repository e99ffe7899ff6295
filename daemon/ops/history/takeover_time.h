// How long a takeover of a group would take when its node dies, by how long it took before. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time/time.h"
#include "ops/history/postmortem.h"

namespace holdfast::ops {

struct TakeoverTime {
  Duration expected;     // from the last sign of life of the node to the last resource online
  size_t failovers = 0;  // so many were measured, from a node that died
  size_t moves = 0;      // or only so many starts elsewhere, to which the time until they may begin is added
};

// Nothing where nothing was measured. `until_start`: from the last sign of life of a node until what it ran
// may start elsewhere.
std::optional<TakeoverTime> expected_takeover(const std::string& group, const std::vector<Failover>& known,
                                              Duration until_start);

}  // namespace holdfast::ops
