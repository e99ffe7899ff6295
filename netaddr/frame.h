// Builds packets that no ordinary socket can send.
#pragma once

#include <string>
#include <string_view>

#include "netaddr/netlink.h"

namespace holdfast::netaddr {

struct Endpoint {
  Address address;
  uint16_t port = 0;
};

// Returns a UDP datagram with its IP and Ethernet headers.
// invalid_argument: the addresses are of two families, or the frame would be longer than an Ethernet's.
Result<std::string> udp_frame(const NextHop& hop, const Endpoint& from, const Endpoint& to,
                              std::string_view payload);

// Returns a TCP header with only the flag ACK, and with both sequence numbers 0. The addresses must have the
// same family.
std::string tcp_ack(const Endpoint& from, const Endpoint& to);

}  // namespace holdfast::netaddr
