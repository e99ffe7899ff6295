// Histories with faults of connectivity (holdfast-sim --network).
#pragma once
#include "simulation/history.h"

namespace holdfast::sim {

// Injects one fault at a time, and checks that clients are served in time and that no group moves needlessly.
Outcome play_network_history(uint64_t seed, bool keep_log);
// Mixes the same faults into a random plan, which checks the invariants.
void add_network_faults(Plan* plan);

}  // namespace holdfast::sim
