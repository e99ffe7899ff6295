// Hears other machines say that an address is theirs, and says that it is this one's.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "netaddr/arp_socket.h"

namespace holdfast::netaddr {

// By ARP (IPv4) or unsolicited neighbour advertisements (IPv6). What others ask for is filtered in the
// kernel.
class Claims {
 public:
  static Result<std::unique_ptr<Claims>> open(const Interface& interface, const Address& address);
  int fd() const { return socket_.fd(); }  // readable when there may be one
  // The MAC of one that claimed it since the last call. Reads all that is waiting.
  std::optional<std::string> next();
  // As netaddr::announce(), without another socket.
  Status announce();
  // Whoever has it too answers, which next() tells. IPv4 only.
  Status probe();

 private:
  Claims(ArpSocket socket, const Interface& interface, const Address& address)
      : socket_(std::move(socket)), interface_(interface), address_(address) {}
  bool speaks_arp() const;
  ArpSocket socket_;  // or one of ICMPv6
  Interface interface_;
  Address address_;
};

}  // namespace holdfast::netaddr
