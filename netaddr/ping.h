// Pings: how long the way to other machines takes, what gets lost on it, and how large a packet may be.
#pragma once

#include <vector>

#include "base/time/time.h"
#include "netaddr/address.h"

namespace holdfast::netaddr {

struct Ping {
  unsigned sent = 0, answered = 0;
  Duration round_trip;      // the median; 0: nothing was answered
  unsigned packet_max = 0;  // bytes of the largest IP packet that came back whole; 0: none did
};

// From `source` to all of them side by side, which takes 1 s. `mtu`: of the interface that has `source`. Who
// answers nothing may drop pings and be well all the same. Needs root.
Result<std::vector<Ping>> ping(const Address& source, unsigned mtu, const std::vector<Address>& targets);

}  // namespace holdfast::netaddr
