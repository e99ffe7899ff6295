// Sends tickle ACKs: TCP segments with a wrong sequence number. The client answers with the correct numbers,
// and the local kernel resets the connection if it does not know it. A live connection is not affected.
#pragma once

#include "netaddr/netlink.h"
#include "netaddr/tcp/connections.h"

namespace holdfast::netaddr {

// The kernel copies each incoming TCP segment of the address to this socket, so keep it only while sending.
class TickleSocket {
 public:
  // `source` is an item of list_addresses().
  static Result<TickleSocket> open(const InterfaceAddress& source);
  // Never blocks.
  Status send(const Connection& connection) const;

 private:
  Address source_;
  Descriptor socket_;
};

}  // namespace holdfast::netaddr
