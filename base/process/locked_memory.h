// Memory is locked because a process that waits for paging misses heartbeats and causes false failovers.
#pragma once

#include "base/error.h"

namespace holdfast {

// Loads and locks the whole executable, because a failover runs code that has never run before. Other pages
// are locked at their first use, so unused parts of stacks and libraries cost no memory.
Status lock_memory();

}  // namespace holdfast
