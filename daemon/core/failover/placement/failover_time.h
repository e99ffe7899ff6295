// How long a failover of a group is expected to take, by the timing of the cluster and by how long each of
// its resources took to come online the last time.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "model/database/tree.h"
#include "model/properties/timing_settings.h"

namespace holdfast::core {

// From the last sign of life of their owner until all of `resources` that are online now are so elsewhere.
// Nothing: none is online, or one was not measured.
std::optional<Duration> expected_failover(const Tree& tree, const Timing& timing,
                                          const std::vector<std::string>& resources);

}  // namespace holdfast::core
