// Estimates the failover time of a group from the cluster timing and the last start times.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "model/database/tree.h"
#include "model/properties/timing_settings.h"

namespace holdfast::core {

// Counts from the owner's last heartbeat until the online `resources` run elsewhere. Returns nothing unless
// all wanted resources are online, and their start times are known.
std::optional<Duration> expected_failover(const Tree& tree, const Timing& timing,
                                          const std::vector<std::string>& resources);

// The part of that time for which the group only waits: for AwaitReset, GroupStartDelay or other groups.
Duration expected_wait(const Tree& tree, const Timing& timing, const std::string& group);

}  // namespace holdfast::core
