// Histories of daily work, in which the only faults are resources that cannot start on some nodes.
#pragma once
#include <cstdint>
#include "simulation/history.h"

namespace holdfast::sim {

Outcome play_daily_history(uint64_t seed, bool keep_log);

}  // namespace holdfast::sim
