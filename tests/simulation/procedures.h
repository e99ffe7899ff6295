// Procedures of several steps whose outcome is promised only while no other fault happens.
#pragma once

#include "simulation/administrator.h"

namespace holdfast::sim {

// Runs the procedure that the seed selects, on a healed cluster. A broken promise fails the world. The caller
// then checks that the cluster heals again.
void run_procedure(World& world, Administrator& administrator, uint64_t seed);

}  // namespace holdfast::sim
