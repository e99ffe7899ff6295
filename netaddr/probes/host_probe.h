// Asks repeatedly whether a host answers through one interface.
#pragma once
#include <memory>
#include "netaddr/netlink.h"

namespace holdfast::netaddr {

// No method blocks.
class HostProbe {
 public:
  // Uses ARP or neighbour discovery, so `host` must be on the link. Neighbours learn that `source` is here.
  static Result<std::unique_ptr<HostProbe>> open_neighbour(const Interface& interface, const Address& source,
                                                           const Address& host);
  // Uses ICMP echo requests.
  static Result<std::unique_ptr<HostProbe>> open_ping(const Interface& interface, const Address& host);
  virtual ~HostProbe() = default;

  // A request that cannot be sent gets no answer.
  virtual void send(const Interface& interface) = 0;
  virtual int fd() const = 0;  // readable when an answer may have arrived
  // Returns true if an answer has arrived since the last call.
  virtual bool take_answer() = 0;
};

}  // namespace holdfast::netaddr
