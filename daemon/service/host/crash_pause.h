// A service that crashes again and again would flap between joining the cluster and leaving it: it waits
// before it joins then.
#pragma once

#include <string>

#include "base/time/time.h"

namespace holdfast {

// Notes a start in `file`, which a reboot forgets. Zero, unless the last starts came too soon one after the
// other.
Duration pause_after_crashes(const std::string& file, Instant now);
// An orderly end is no crash.
void forget_crashes(const std::string& file);

}  // namespace holdfast
