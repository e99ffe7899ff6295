#include "netaddr/claims.h"

#include <net/ethernet.h>
#include <netinet/icmp6.h>
#include <netinet/if_ether.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>

#include "netaddr/arp.h"

namespace holdfast::netaddr {
namespace {

constexpr uint32_t sender_address = offsetof(ether_arp, arp_spa);

Result<int> advertisements_on(const Interface& interface) {
  const int fd = socket(AF_INET6, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, IPPROTO_ICMPV6);
  if (fd < 0) return fail(ErrorCode::permission, "cannot open a raw ICMPv6 socket", errno);
  icmp6_filter only{};
  ICMP6_FILTER_SETBLOCKALL(&only);
  ICMP6_FILTER_SETPASS(ND_NEIGHBOR_ADVERT, &only);
  if (setsockopt(fd, IPPROTO_ICMPV6, ICMP6_FILTER, &only, sizeof only) == 0 &&
      setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, interface.name.c_str(),
                 static_cast<socklen_t>(interface.name.size())) == 0)
    return fd;
  const int error = errno;
  close(fd);
  return fail(ErrorCode::io, "cannot listen for neighbour advertisements on " + interface.name, error);
}

// The MAC that an advertisement gives for the address.
const uint8_t* advertised(const uint8_t* packet, size_t size, const Address& address) {
  constexpr size_t fixed = sizeof(nd_neighbor_advert);
  if (size < fixed + 8 ||
      memcmp(packet + offsetof(nd_neighbor_advert, nd_na_target), address.bytes.data(), 16) != 0 ||
      packet[fixed] != ND_OPT_TARGET_LINKADDR)
    return nullptr;
  return packet + fixed + 2;
}

}  // namespace

Result<std::unique_ptr<Claims>> Claims::open(const Interface& interface, const Address& address) {
  if (address.family == AF_INET6) {
    HOLDFAST_TRY(const int fd, advertisements_on(interface));
    return std::unique_ptr<Claims>(new Claims(ArpSocket(fd), interface, address));
  }
  HOLDFAST_TRY(ArpSocket arp, ArpSocket::open(interface));
  HOLDFAST_CHECK(arp.hear_only(address, false));
  return std::unique_ptr<Claims>(new Claims(std::move(arp), interface, address));
}

bool Claims::speaks_arp() const {
  return address_.family == AF_INET && interface_.resolves;
}

Status Claims::announce() {
  return speaks_arp() ? socket_.request(interface_, &address_, address_)
                      : netaddr::announce(interface_, address_);
}

Status Claims::probe() {
  return speaks_arp() ? socket_.request(interface_, nullptr, address_) : Status();
}

std::optional<std::string> Claims::next() {
  std::optional<std::string> out;
  uint8_t packet[256];
  for (ssize_t size; (size = recv(fd(), packet, sizeof packet, 0)) > 0 || (size < 0 && errno == ENETDOWN);) {
    if (size < 0) continue;  // told once, when its interface was taken down
    const uint8_t* mac = nullptr;
    if (address_.family == AF_INET6) {
      mac = advertised(packet, static_cast<size_t>(size), address_);
    } else if (size >= static_cast<ssize_t>(sizeof(ether_arp)) &&  // the filter came after the socket
               memcmp(packet + sender_address, address_.bytes.data(), 4) == 0) {
      mac = packet + offsetof(ether_arp, arp_sha);
    }
    if (mac != nullptr && memcmp(mac, interface_.mac.data(), 6) != 0) out = mac_text(mac);
  }
  return out;
}

}  // namespace holdfast::netaddr
