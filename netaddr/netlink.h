// Interfaces and addresses of this machine's network namespace, by netlink. Every function may be called from
// any thread.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/io/local_socket.h"
#include "base/time/time.h"
#include "netaddr/address.h"

namespace holdfast::netaddr {

struct Interface {
  int index = 0;
  std::string name;
  bool up = false;       // taken up by the administrator
  bool carrier = false;  // a cable, or what stands for it
  bool resolves = true;  // speaks ARP or neighbour discovery: not loopback, not point-to-point
  unsigned mtu = 0;      // bytes of its largest packet
  std::array<uint8_t, 6> mac{};
};

struct InterfaceAddress {
  Address address;
  unsigned prefix = 0;
  int interface = 0;
  uint32_t valid_s = 0;  // remaining lifetime; UINT32_MAX = for ever
};

Result<Interface> find_interface(const std::string& name);
Result<Interface> find_interface(int index);
// The interface that address_in_subnet() finds; the error says which subnet was looked for.
Result<Interface> find_interface_of_subnet(const Address& address, unsigned prefix);
Result<std::vector<InterfaceAddress>> list_addresses();
// The prefix of the network that `address` lies in, as `own`, the addresses of this machine, have it: on this
// interface, or on any (0). Where none does, 24, and 64 for IPv6.
unsigned prefix_around(const Address& address, const std::vector<InterfaceAddress>& own, int interface = 0);
// The item of `own` whose interface `address` belongs on, or null. The best match has the same subnet. Next
// come a subnet that contains the address, and an address within `address`/`prefix`, such as a /128 from
// DHCPv6.
const InterfaceAddress* address_in_subnet(const Address& address, unsigned prefix,
                                          const std::vector<InterfaceAddress>& own);

// Adds an address, or renews its lifetime: the request is made once, and only an error is answered. The
// kernel removes the address by itself after `valid_s` seconds (UINT32_MAX = never). No duplicate detection
// by the kernel: the caller has probed. `as_source`: programs that connect to others may get it as their own
// address (IPv6; of IPv4 addresses see prefer_as_source).
class Renewal {
 public:
  static Result<Renewal> make(const Interface& interface, const Address& address, unsigned prefix,
                              uint32_t valid_s, bool as_source);
  // `socket` is opened when it is none. One thread uses it, for all its renewals.
  Status send(Descriptor& socket) const;

 private:
  std::string request_, failure_;
};

// When the address goes that is the first one of its subnet on the interface, the others stay: Linux would
// remove them, and the node's own with them.
Status keep_others_of_subnet(const Interface& interface);
// Removing an address that is not there is no error.
Status delete_address(const std::string& interface, const Address& address, unsigned prefix);

// What leaves by the interface has this IPv4 address as its source, unless its program chose another one:
// every route there gets a twin that comes first and names it. The kernel removes the twins together with the
// address. Again after a change of routes: the twins follow.
Status prefer_as_source(const Interface& interface, const Address& address);

// Where a packet leaves this machine, and the station that takes it.
struct NextHop {
  Interface interface;
  std::array<uint8_t, 6> mac{};
};
// not_found: there is no route, or the station has not answered lately.
Result<NextHop> next_hop(const Address& to);

// Returns the gateway of the default route through the interface, or nothing. `source` is an address of this
// machine, and selects the routing policy.
std::optional<Address> default_gateway(const InterfaceAddress& source);

// Reports changes of links, or of IPv4 routes. Not of addresses: each that is refreshed would wake all who
// watch.
class Watcher {
 public:
  // `network` is both, and IPv6 routes. Adding or removing an address always changes a route.
  enum class Of { links, routes, network };
  static Result<std::unique_ptr<Watcher>> open(Of what = Of::links);
  ~Watcher();
  int fd() const { return fd_; }  // readable when something changed
  // Reads what is waiting; the caller then looks at what it is interested in. False: nothing was.
  bool drain();

 private:
  explicit Watcher(int fd) : fd_(fd) {}
  int fd_;
};

}  // namespace holdfast::netaddr
