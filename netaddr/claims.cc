#include "netaddr/claims.h"

#include <linux/filter.h>
#include <linux/if_packet.h>
#include <net/ethernet.h>
#include <netinet/icmp6.h>
#include <netinet/if_ether.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <mutex>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/threads/priority.h"
#include "netaddr/arp.h"
#include "netaddr/arp_socket.h"

namespace holdfast::netaddr {
namespace {

constexpr uint32_t sender_address = offsetof(ether_arp, arp_spa);
// The kernel closes the packet sockets of a killed monitor one after the other, some 15 ms each, and nobody
// sweeps before that. So addresses share them, as many as a small filter holds.
constexpr size_t sharers_max = 64;

Result<int> advertisements_on(const Interface& interface) {
  const int fd = socket(AF_INET6, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, IPPROTO_ICMPV6);
  if (fd < 0) return fail(ErrorCode::permission, "Cannot open a raw ICMPv6 socket", errno);
  icmp6_filter only{};
  ICMP6_FILTER_SETBLOCKALL(&only);
  ICMP6_FILTER_SETPASS(ND_NEIGHBOR_ADVERT, &only);
  if (setsockopt(fd, IPPROTO_ICMPV6, ICMP6_FILTER, &only, sizeof only) == 0 &&
      setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, interface.name.c_str(),
                 static_cast<socklen_t>(interface.name.size())) == 0)
    return fd;
  const int error = errno;
  close(fd);
  return fail(ErrorCode::io, fmt::format("Cannot listen for neighbour advertisements on {}", interface.name),
              error);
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

// The MAC that an ARP packet gives for the address.
const uint8_t* sender_of(const uint8_t* packet, size_t size, const Address& address) {
  if (size < sizeof(ether_arp) || memcmp(packet + sender_address, address.bytes.data(), 4) != 0)
    return nullptr;
  return packet + offsetof(ether_arp, arp_sha);
}

}  // namespace

// Of ARP on all interfaces, or of ICMPv6 for one address. Safe from any thread.
class Claims::Socket {
 public:
  explicit Socket(ArpSocket socket) : socket_(std::move(socket)) { inherit_priority(mutex_); }
  ArpSocket& get() { return socket_; }

  static Result<std::shared_ptr<Socket>> of_arp() {
    static struct Open {
      Open() { inherit_priority(mutex); }
      std::mutex mutex;
      std::vector<std::weak_ptr<Socket>> sockets;
    }* const open = new Open;  // threads may ask until the process has ended
    const std::lock_guard lock(open->mutex);
    std::erase_if(open->sockets, [](const auto& one) { return one.expired(); });
    for (const auto& one : open->sockets)
      if (static_cast<size_t>(one.use_count()) < sharers_max)
        if (auto shared = one.lock()) return shared;
    HOLDFAST_TRY(ArpSocket arp, ArpSocket::open({.index = 0, .name = "all interfaces"}));
    auto made = std::make_shared<Socket>(std::move(arp));
    open->sockets.push_back(made);
    return made;
  }

  Status add(Claims* claims) {
    receive();  // what was said before is of no concern to it
    const std::lock_guard lock(mutex_);
    sharers_.push_back(claims);
    return claims->address_.family == AF_INET ? filter() : Status();
  }

  void remove(Claims* claims) {
    const std::lock_guard lock(mutex_);
    std::erase(sharers_, claims);
    if (claims->address_.family == AF_INET) (void)filter();  // the old one only lets more through
  }

  void receive() {
    while (true) {
      uint8_t packet[256];
      sockaddr_ll from{};
      socklen_t length = sizeof from;
      const std::lock_guard lock(mutex_);
      const ssize_t size =
          recvfrom(socket_.fd(), packet, sizeof packet, 0, reinterpret_cast<sockaddr*>(&from), &length);
      if (size < 0) return;
      for (Claims* claims : sharers_) {
        const bool arp = claims->address_.family == AF_INET;
        if (arp && from.sll_ifindex != claims->interface_.index) continue;
        const uint8_t* mac =
            (arp ? sender_of : advertised)(packet, static_cast<size_t>(size), claims->address_);
        if (mac == nullptr || memcmp(mac, claims->interface_.mac.data(), 6) == 0) continue;
        claims->claimant_ = mac_text(mac);
        claims->heard_();
      }
    }
  }

  std::optional<std::string> take(Claims& claims) {
    const std::lock_guard lock(mutex_);
    return std::exchange(claims.claimant_, std::nullopt);
  }

 private:
  // Lets through what has one of the addresses as its sender, on the interface of that address.
  Status filter() {
    constexpr auto interface_index = static_cast<uint32_t>(SKF_AD_OFF + SKF_AD_IFINDEX);
    std::vector<sock_filter> code = {BPF_STMT(BPF_LD | BPF_W | BPF_ABS, interface_index), BPF_STMT(BPF_ST, 0),
                                     BPF_STMT(BPF_LD | BPF_W | BPF_ABS, sender_address), BPF_STMT(BPF_ST, 1)};
    for (const Claims* claims : sharers_) {
      const auto address = static_cast<uint32_t>(get_be(claims->address_.bytes.data(), 4));
      const auto index = static_cast<uint32_t>(claims->interface_.index);
      code.insert(code.end(),
                  {BPF_STMT(BPF_LD | BPF_MEM, 1), BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, address, 0, 3),
                   BPF_STMT(BPF_LD | BPF_MEM, 0), BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, index, 0, 1),
                   BPF_STMT(BPF_RET | BPF_K, sizeof(ether_arp))});
    }
    code.push_back(BPF_STMT(BPF_RET | BPF_K, 0));
    return socket_.filter(code);
  }

  ArpSocket socket_;
  std::mutex mutex_;
  std::vector<Claims*> sharers_;
};

Result<std::unique_ptr<Claims>> Claims::open(const Interface& interface, const Address& address,
                                             std::function<void()> heard) {
  std::unique_ptr<Claims> made(new Claims(interface, address, std::move(heard)));
  if (address.family == AF_INET6) {
    HOLDFAST_TRY(const int fd, advertisements_on(interface));
    made->socket_ = std::make_shared<Socket>(ArpSocket(fd));
  } else {
    HOLDFAST_TRY(made->socket_, Socket::of_arp());
  }
  RETURN_IF_ERROR(made->socket_->add(made.get()));
  return made;
}

Claims::~Claims() {
  if (socket_) socket_->remove(this);
}

int Claims::fd() const {
  return socket_->get().fd();
}

void Claims::receive() {
  socket_->receive();
}

bool Claims::speaks_arp() const {
  return address_.family == AF_INET && interface_.resolves;
}

Status Claims::announce() {
  return speaks_arp() ? socket_->get().request(interface_, &address_, address_)
                      : netaddr::announce(interface_, address_);
}

Status Claims::probe() {
  return speaks_arp() ? socket_->get().request(interface_, nullptr, address_) : Status();
}

std::optional<std::string> Claims::next() {
  return socket_->take(*this);
}

}  // namespace holdfast::netaddr
