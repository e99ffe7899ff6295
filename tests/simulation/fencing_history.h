// Histories with watchdogs, a power switch and resources that cannot be stopped (holdfast-sim --fencing).
#pragma once
#include "simulation/history.h"

namespace holdfast::sim {

// power_switch.h has the invariants. After the faults, the cluster must recover as in every history.
Outcome play_fencing_history(uint64_t seed, bool keep_log);

}  // namespace holdfast::sim
