// An address with a port as the socket calls take it.
#pragma once

#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

#include <cstdint>

#include "netaddr/address.h"

namespace holdfast::netaddr {

class SocketAddress {
 public:
  // A link-local IPv6 address needs the index of its `interface`.
  SocketAddress(const Address& address, uint16_t port, int interface = 0) {
    if (address.family == AF_INET) {
      auto* v4 = reinterpret_cast<sockaddr_in*>(&storage_);
      v4->sin_family = AF_INET;
      v4->sin_port = htons(port);
      memcpy(&v4->sin_addr, address.bytes.data(), address.size());
      size_ = sizeof *v4;
    } else {
      auto* v6 = reinterpret_cast<sockaddr_in6*>(&storage_);
      v6->sin6_family = AF_INET6;
      v6->sin6_port = htons(port);
      v6->sin6_scope_id = static_cast<uint32_t>(interface);
      memcpy(&v6->sin6_addr, address.bytes.data(), address.size());
      size_ = sizeof *v6;
    }
  }
  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&storage_); }
  socklen_t size() const { return size_; }

 private:
  sockaddr_storage storage_{};
  socklen_t size_ = 0;
};

inline Address address_in(const sockaddr_storage& from) {
  Address out;
  out.family = from.ss_family;
  if (from.ss_family == AF_INET)
    memcpy(out.bytes.data(), &reinterpret_cast<const sockaddr_in&>(from).sin_addr, 4);
  else if (from.ss_family == AF_INET6)
    memcpy(out.bytes.data(), &reinterpret_cast<const sockaddr_in6&>(from).sin6_addr, 16);
  return out;
}

}  // namespace holdfast::netaddr
