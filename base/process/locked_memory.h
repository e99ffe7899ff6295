// Memory is locked because a process that waits for paging misses heartbeats and causes false failovers.
#pragma once

#include "base/error.h"

namespace holdfast {

// Reads in the whole program, for a failover runs code that nothing has run before; and keeps every other
// page from its first use on, so that stacks and the tables of libraries cost only what they need.
Status lock_memory();

}  // namespace holdfast
