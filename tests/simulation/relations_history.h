// Histories with random relations and parallel groups, with faults and with commands of an administrator.
#pragma once

#include <cstdint>

#include "simulation/history.h"

namespace holdfast::sim {

Outcome play_relations_history(uint64_t seed, bool keep_log);

}  // namespace holdfast::sim
