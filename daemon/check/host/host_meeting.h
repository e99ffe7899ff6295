// Tests the cluster port between machines before holdfastd uses it. Each machine answers on the port while it
// probes the others.
#pragma once

#include <string>
#include <vector>

#include "base/time/time.h"
#include "check/host/host_facts.h"

namespace holdfast::ops {

// Fills in the errors of each peer. It always blocks for `time`, because the others may start later. Fails if
// the port is in use.
Status meet(std::vector<HostPeer>* peers, uint16_t port, Duration time);

}  // namespace holdfast::ops
