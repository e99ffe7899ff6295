// Histories of a file system on an md-mirror, with block contents (holdfast-sim --mirror).
#pragma once
#include "simulation/history.h"

namespace holdfast::sim {

// Every acknowledged write must be read back, and be on every half that the record names as current. The loss
// of one room must not need an administrator.
Outcome play_mirror_history(uint64_t seed, bool keep_log);

}  // namespace holdfast::sim
