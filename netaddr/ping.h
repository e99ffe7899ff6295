// Measures the round-trip time, the loss and the path MTU to other machines.
#pragma once

#include <vector>

#include "base/time/time.h"
#include "netaddr/address.h"

namespace holdfast::netaddr {

struct Ping {
  unsigned sent = 0, answered = 0;
  Duration round_trip;      // The median, or 0 without an answer.
  unsigned packet_max = 0;  // The size of the largest IP packet that returned, or 0.
};

// Pings all targets in parallel for 1 s, as root. `mtu` is that of the source interface. A silent target may
// only be filtering pings.
Result<std::vector<Ping>> ping(const Address& source, unsigned mtu, const std::vector<Address>& targets);

// Fills in the checksum of an ICMPv4 packet, in which that field must be zero.
void set_icmp_checksum(std::vector<uint8_t>& packet);

}  // namespace holdfast::netaddr
