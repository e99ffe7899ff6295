// Whether programs on other machines take connections.
#pragma once

#include <vector>

#include "base/time/time.h"
#include "netaddr/address.h"

namespace holdfast::netaddr {

struct Port {
  Address address;
  uint16_t number = 0;
};

// Connects from `source` to all of them side by side and closes again at once, with nothing sent. Errors say
// what a person can do something about: refused, no answer.
std::vector<Status> try_ports(const Address& source, const std::vector<Port>& ports, Duration limit);

}  // namespace holdfast::netaddr
