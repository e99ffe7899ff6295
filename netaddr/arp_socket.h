// A packet socket that speaks ARP on one interface, or with index 0 on all.
#pragma once

#include <linux/filter.h>

#include <span>
#include <utility>

#include "netaddr/netlink.h"

namespace holdfast::netaddr {

// "02:00:00:00:00:01"
std::string mac_text(const uint8_t* mac);

class ArpSocket {
 public:
  static Result<ArpSocket> open(const Interface& interface);
  ArpSocket() = default;
  explicit ArpSocket(int fd) : fd_(fd) {}
  ArpSocket(ArpSocket&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  ArpSocket& operator=(ArpSocket&& other) noexcept {
    std::swap(fd_, other.fd_);
    return *this;
  }
  ~ArpSocket();
  int fd() const { return fd_; }
  // Only packets whose sender has the address, or that ask for it as well.
  Status hear_only(const Address& address, bool or_asks);
  Status filter(std::span<sock_filter> code);
  // Broadcasts a request; without a sender it is a probe, with sender = target an announcement.
  Status request(const Interface& interface, const Address* sender, const Address& target);

 private:
  int fd_ = -1;
};

}  // namespace holdfast::netaddr
