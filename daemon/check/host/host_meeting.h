// Machines that shall become nodes try the port of the service with each other while it is still free: each
// answers on it for a while and asks the others meanwhile.
#pragma once

#include <string>
#include <vector>

#include "base/time/time.h"
#include "check/host/host_facts.h"

namespace holdfast::ops {

// Fills in what is wrong with the way to each peer. Blocks for `time`, also when all have been met: the
// others may have begun later. Errors: the port is taken.
Status meet(std::vector<HostPeer>* peers, uint16_t port, Duration time);

}  // namespace holdfast::ops
