// Random histories of ordinary operation, checked against policy_model.h.
#pragma once

#include "simulation/history.h"

namespace holdfast::sim {

// Gives each group and resource property a random value, and then lets one event happen at a time.
Outcome play_policy_history(uint64_t seed, bool keep_log);

}  // namespace holdfast::sim
