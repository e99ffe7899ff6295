// Delays the start after repeated crashes, so that the node does not keep joining and leaving the cluster.
#pragma once

#include <string>

#include "base/time/time.h"

namespace holdfast {

// Records a start in `file`, which must not survive a reboot. Returns the delay, which is zero unless there
// were too many recent starts.
Duration pause_after_crashes(const std::string& file, Instant now);
// Call on a clean exit.
void forget_crashes(const std::string& file);

}  // namespace holdfast
