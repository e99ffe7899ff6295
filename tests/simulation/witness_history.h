// Histories of clusters with three or five witnesses.
#pragma once

#include <string>

#include "simulation/plan.h"

namespace holdfast::sim {

// Returns a short plan of faults that meet arbitrations, log writes and changes of the set.
Plan witness_plan(uint64_t seed, int nodes);
// Returns the command that selects `count` random witnesses. The first `nodes` nodes can be among them.
std::string random_witness_command(Random& random, int count, int nodes);
// Checks one promise about a failed minority, on a healthy cluster. Returns the violation, or an empty
// string.
std::string check_witnesses(World& world, uint64_t seed);

}  // namespace holdfast::sim
