// The monitor is the subreaper of everything its plug-ins start: children whose parents died come to it.
#pragma once

#include "base/time/time.h"

namespace holdfast::monitor {

// Reaps children that have been zombies for 10 s. A plug-in that needs the exit status or the process id for
// longer keeps a pidfd of its child open.
void reap_strays(Instant now);

}  // namespace holdfast::monitor
