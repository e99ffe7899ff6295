// Lists the TCP connections of this network namespace.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "netaddr/address.h"

namespace holdfast::netaddr {

// A connection of a known local address. `client` has the family of that address.
struct Connection {
  Address client;
  uint16_t client_port = 0;
  uint16_t local_port = 0;
  auto operator<=>(const Connection&) const = default;
};
using ConnectionLists = std::map<Address, std::vector<Connection>>;  // by local address

// Appends the connections of each address in `lists` that the client may still consider open. An IPv4 client
// of an IPv6 socket counts as IPv4. Appends at most `limit` connections in total, and returns the number of
// omitted connections. The kernel scans its whole table of sockets for each call.
Result<size_t> list_connections(size_t limit, ConnectionLists* lists);

// Returns a text that changes when a connection is accepted, established or closed. This is much cheaper than
// list_connections().
Result<std::string> connection_counters();

}  // namespace holdfast::netaddr
