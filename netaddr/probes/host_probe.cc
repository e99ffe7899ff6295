#include "netaddr/probes/host_probe.h"
#include <arpa/inet.h>
#include <net/if_arp.h>
#include <netinet/icmp6.h>
#include <netinet/if_ether.h>
#include <netinet/ip_icmp.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <algorithm>
#include <array>
#include <cstring>
#include <span>
#include <vector>
#include "netaddr/arp_socket.h"
#include "netaddr/ping.h"
#include "netaddr/socket_address.h"

namespace holdfast::netaddr {
namespace {

using Packet = std::span<const uint8_t>;

// Reads the queued packets, up to a limit so that a flood cannot occupy the caller.
template <typename IsAnswer>
bool has_answer(int fd, IsAnswer is_answer) {
  bool found = false;
  std::array<uint8_t, 128> bytes{};
  for (int i = 0; i < 4096; ++i) {
    const ssize_t size = recv(fd, bytes.data(), bytes.size(), MSG_DONTWAIT);
    if (size < 0 && errno == EAGAIN) break;
    found = found || (size > 0 && is_answer(Packet(bytes.data(), static_cast<size_t>(size))));
  }
  return found;
}

class ArpProbe final : public HostProbe {
 public:
  ArpProbe(ArpSocket socket, const Address& source, const Address& host)
      : socket_(std::move(socket)), source_(source), host_(host) {}
  void send(const Interface& interface) override { (void)socket_.request(interface, &source_, host_); }
  int fd() const override { return socket_.fd(); }
  // The socket receives only packets from the host. Only a reply shows that both directions work.
  bool take_answer() override {
    return has_answer(fd(), [this](Packet bytes) {
      ether_arp packet{};
      memcpy(&packet, bytes.data(), std::min(bytes.size(), sizeof packet));
      return ntohs(packet.arp_op) == ARPOP_REPLY && memcmp(packet.arp_tpa, source_.bytes.data(), 4) == 0;
    });
  }

 private:
  ArpSocket socket_;
  const Address source_, host_;
};

// Echo replies and neighbour advertisements both repeat a token that follows the ICMP header of the request.
class IcmpProbe final : public HostProbe {
 public:
  using Token = std::array<uint8_t, 16>;
  static constexpr size_t header_bytes = 8;

  IcmpProbe(Descriptor socket, const Address& destination, uint8_t request_type, uint8_t answer_type,
            const Token& token)
      : socket_(std::move(socket)),
        destination_(destination),
        request_type_(request_type),
        answer_type_(answer_type),
        token_(token) {}

  void send(const Interface& interface) override {
    std::vector<uint8_t> packet(header_bytes);
    packet[0] = request_type_;
    packet.insert(packet.end(), token_.begin(), token_.end());
    if (request_type_ == ND_NEIGHBOR_SOLICIT) {
      packet.insert(packet.end(), {ND_OPT_SOURCE_LINKADDR, 1});
      packet.insert(packet.end(), interface.mac.begin(), interface.mac.end());
    } else {  // Firewalls and NAT track the identifier and the sequence number.
      ++sequence_;
      std::copy_n(token_.begin(), 2, packet.begin() + 4);
      packet[6] = static_cast<uint8_t>(sequence_ >> 8);
      packet[7] = static_cast<uint8_t>(sequence_);
    }
    if (destination_.family == AF_INET) set_icmp_checksum(packet);  // The kernel computes it for IPv6.
    const SocketAddress to(destination_, 0);
    (void)sendto(fd(), packet.data(), packet.size(), MSG_DONTWAIT, to.get(), to.size());
  }
  int fd() const override { return socket_.get(); }
  bool take_answer() override {
    return has_answer(fd(), [this](Packet bytes) {
      const size_t start = destination_.family == AF_INET ? size_t{4} * (bytes[0] & 0x0f) : 0;
      return bytes.size() >= start + header_bytes + token_.size() && bytes[start] == answer_type_ &&
             std::ranges::equal(bytes.subspan(start + header_bytes, token_.size()), token_) &&
             (answer_type_ != ND_NEIGHBOR_ADVERT || (bytes[4] & solicited_flag) != 0);
    });
  }

 private:
  static constexpr uint8_t solicited_flag = 0x40;
  const Descriptor socket_;
  const Address destination_;
  const uint8_t request_type_, answer_type_;
  const Token token_;
  uint16_t sequence_ = 0;
};

// Opens a socket that uses only this interface, and receives only this ICMP type.
Result<Descriptor> open_icmp(const Interface& interface, int family, uint8_t answer_type) {
  const bool is_v4 = family == AF_INET;
  Descriptor icmp(socket(family, SOCK_RAW | SOCK_CLOEXEC, is_v4 ? int{IPPROTO_ICMP} : int{IPPROTO_ICMPV6}));
  constexpr int icmp_filter = 1;  // ICMP_FILTER of <linux/icmp.h>, which conflicts with the C library
  std::array<uint32_t, 8> blocked{};
  blocked.fill(UINT32_MAX);
  blocked[answer_type / 32] &= ~(uint32_t{1} << answer_type % 32);
  if (icmp.get() < 0 ||
      setsockopt(icmp.get(), SOL_SOCKET, SO_BINDTOIFINDEX, &interface.index, sizeof interface.index) != 0 ||
      setsockopt(icmp.get(), is_v4 ? SOL_RAW : int{IPPROTO_ICMPV6}, is_v4 ? icmp_filter : ICMP6_FILTER,
                 blocked.data(), is_v4 ? sizeof blocked[0] : sizeof blocked) != 0)
    return fail(ErrorCode::io, fmt::format("Cannot open an ICMP socket on {}", interface.name), errno);
  return icmp;
}

}  // namespace

Result<std::unique_ptr<HostProbe>> HostProbe::open_neighbour(const Interface& interface,
                                                             const Address& source, const Address& host) {
  if (host.family == AF_INET) {
    HOLDFAST_TRY(ArpSocket arp, ArpSocket::open(interface));
    RETURN_IF_ERROR(arp.hear_only(host, false));
    return std::make_unique<ArpProbe>(std::move(arp), source, host);
  }
  HOLDFAST_TRY(Descriptor icmp, open_icmp(interface, AF_INET6, ND_NEIGHBOR_ADVERT));
  const int hops = 255;  // RFC 4861, 7.1.1
  if (setsockopt(icmp.get(), IPPROTO_IPV6, IPV6_MULTICAST_HOPS, &hops, sizeof hops) != 0)
    return fail(ErrorCode::io, fmt::format("Cannot set the hop limit on {}", interface.name), errno);
  Address solicited_node = Address::parse("ff02::1:ff00:0").value();
  std::copy(host.bytes.end() - 3, host.bytes.end(), solicited_node.bytes.end() - 3);
  return std::make_unique<IcmpProbe>(std::move(icmp), solicited_node, ND_NEIGHBOR_SOLICIT, ND_NEIGHBOR_ADVERT,
                                     host.bytes);
}

Result<std::unique_ptr<HostProbe>> HostProbe::open_ping(const Interface& interface, const Address& host) {
  const bool is_v4 = host.family == AF_INET;
  const uint8_t request = is_v4 ? ICMP_ECHO : ICMP6_ECHO_REQUEST,
                reply = is_v4 ? ICMP_ECHOREPLY : ICMP6_ECHO_REPLY;
  HOLDFAST_TRY(Descriptor icmp, open_icmp(interface, host.family, reply));
  IcmpProbe::Token token{};
  if (getrandom(token.data(), token.size(), 0) != static_cast<ssize_t>(token.size()))
    return fail(ErrorCode::internal, "Cannot get random numbers for pings", errno);
  return std::make_unique<IcmpProbe>(std::move(icmp), host, request, reply, token);
}

}  // namespace holdfast::netaddr
