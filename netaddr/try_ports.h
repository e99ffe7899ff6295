// Tests whether other machines accept TCP connections.
#pragma once

#include <vector>

#include "base/time/time.h"
#include "netaddr/address.h"

namespace holdfast::netaddr {

struct Port {
  Address address;
  uint16_t number = 0;
};

// Connects to all ports in parallel, and closes without sending. Errors distinguish a refusal from a timeout.
std::vector<Status> try_ports(const Address& source, const std::vector<Port>& ports, Duration limit);

}  // namespace holdfast::netaddr
