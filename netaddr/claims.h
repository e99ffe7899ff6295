// Hears other machines say that an address is theirs, and says that it is this one's.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "netaddr/netlink.h"

namespace holdfast::netaddr {

// By ARP (IPv4) or unsolicited neighbour advertisements (IPv6). What others ask for is filtered in the
// kernel.
class Claims {
 public:
  // `heard`: next() has something to tell. Called within receive() of any address; it must not block.
  static Result<std::unique_ptr<Claims>> open(const Interface& interface, const Address& address,
                                              std::function<void()> heard);
  ~Claims();
  Claims(const Claims&) = delete;
  Claims& operator=(const Claims&) = delete;

  // Several addresses may have the same. When it is readable, one of them has to receive().
  int fd() const;
  void receive();
  // The MAC of one that claimed it since the last call.
  std::optional<std::string> next();
  // As netaddr::announce(), without another socket.
  Status announce();
  // Whoever has it too answers, which next() tells. IPv4 only.
  Status probe();

 private:
  class Socket;
  Claims(const Interface& interface, const Address& address, std::function<void()> heard)
      : interface_(interface), address_(address), heard_(std::move(heard)) {}
  bool speaks_arp() const;

  const Interface interface_;
  const Address address_;
  const std::function<void()> heard_;
  std::shared_ptr<Socket> socket_;
  std::optional<std::string> claimant_;  // the socket guards it
};

}  // namespace holdfast::netaddr
