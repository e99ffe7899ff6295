#include "netaddr/ping.h"

#include <errno.h>
#include <netinet/icmp6.h>
#include <netinet/in.h>
#include <netinet/ip_icmp.h>
#include <poll.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/time/clock.h"
#include "netaddr/socket_address.h"

namespace holdfast::netaddr {
namespace {

constexpr unsigned small_pings = 20, small_bytes = 84;  // The size that `ping` uses.
// A full-size packet can be lost by chance, so several are sent.
constexpr unsigned largest_pings = 3;
// Common smaller MTUs, such as those of tunnels and virtual networks.
constexpr unsigned usual_sizes[] = {8900, 4000, 1500, 1492, 1450, 1400, 1280};
constexpr Duration pace = Duration::milliseconds(20), time_limit = Duration::milliseconds(400);
constexpr size_t icmp_bytes = 8, packet_bytes_max = 65535;

int64_t arrival_ns(msghdr& message) {
  for (cmsghdr* c = CMSG_FIRSTHDR(&message); c != nullptr; c = CMSG_NXTHDR(&message, c))
    if (c->cmsg_level == SOL_SOCKET && c->cmsg_type == SCM_TIMESTAMPNS) {
      timespec at{};
      memcpy(&at, CMSG_DATA(c), sizeof at);
      return int64_t{at.tv_sec} * 1'000'000'000 + at.tv_nsec;
    }
  return read_clock(CLOCK_REALTIME).ns;
}

class Pinger {
 public:
  Pinger(int family, const std::vector<Address>& targets)
      : ip_bytes_(family == AF_INET ? 20 : 40), is_v4_(family == AF_INET), targets_(targets) {
    answers_.resize(targets.size());
    times_.resize(targets.size());
  }
  ~Pinger() {
    if (fd_ >= 0) close(fd_);
  }
  Pinger(const Pinger&) = delete;
  Pinger& operator=(const Pinger&) = delete;

  Status open(const Address& source) {
    fd_ = socket(is_v4_ ? AF_INET : AF_INET6, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK,
                 is_v4_ ? int{IPPROTO_ICMP} : int{IPPROTO_ICMPV6});
    if (fd_ < 0) return fail(ErrorCode::permission, "Cannot send pings", errno);
    const int on = 1, room = 4 << 20;
    // Forbid fragmentation, and ignore the cached path MTU.
    const int whole = is_v4_ ? IP_PMTUDISC_PROBE : IPV6_PMTUDISC_PROBE;
    setsockopt(fd_, is_v4_ ? IPPROTO_IP : IPPROTO_IPV6, is_v4_ ? IP_MTU_DISCOVER : IPV6_MTU_DISCOVER, &whole,
               sizeof whole);
    setsockopt(fd_, SOL_SOCKET, SO_TIMESTAMPNS, &on, sizeof on);
    setsockopt(fd_, SOL_SOCKET, SO_RCVBUF, &room, sizeof room);
    const SocketAddress local(source, 0);
    if (bind(fd_, local.get(), local.size()) != 0)
      return fail(ErrorCode::io, fmt::format("Cannot send from {}", source.to_string()), errno);
    if (getrandom(&id_, sizeof id_, 0) != sizeof id_)
      return fail(ErrorCode::internal, "Cannot get random numbers for pings", errno);
    return {};
  }

  // Sends one ping to each target, then listens.
  void round(unsigned size, Duration listen) {
    const auto number = static_cast<uint16_t>(sizes_.size());
    sizes_.push_back(size);
    sent_at_.push_back(read_clock(CLOCK_REALTIME).ns);
    const std::vector<uint8_t> packet = request(number, size - ip_bytes_);
    for (const auto& target : targets_) {
      const SocketAddress to(target, 0);
      // A failed send counts as a lost ping.
      (void)sendto(fd_, packet.data(), packet.size(), 0, to.get(), to.size());
    }
    const Instant until = uptime_now() + listen;
    for (Duration left = listen; left.ns > 0; left = until - uptime_now()) {
      pollfd readable{fd_, POLLIN, 0};
      if (poll(&readable, 1, static_cast<int>(left.ms()) + 1) > 0) hear();
    }
  }

  std::vector<Ping> result() {
    for (size_t i = 0; i < answers_.size(); ++i) {
      auto& times = times_[i];
      answers_[i].sent = small_pings;
      answers_[i].answered = static_cast<unsigned>(times.size());
      if (times.empty()) continue;
      std::sort(times.begin(), times.end());
      answers_[i].round_trip = {std::max<int64_t>(times[times.size() / 2], 1000)};
    }
    return answers_;
  }

 private:
  std::vector<uint8_t> request(uint16_t number, size_t bytes) const {
    std::vector<uint8_t> out(bytes);
    out[0] = is_v4_ ? uint8_t{ICMP_ECHO} : uint8_t{ICMP6_ECHO_REQUEST};
    memcpy(&out[4], &id_, 2);  // The full id also follows the header.
    out[6] = static_cast<uint8_t>(number >> 8);
    out[7] = static_cast<uint8_t>(number);
    memcpy(&out[icmp_bytes], &id_, sizeof id_);
    if (is_v4_) set_icmp_checksum(out);  // The kernel computes the ICMPv6 checksum.
    return out;
  }

  void hear() {
    for (;;) {
      sockaddr_storage from{};
      alignas(cmsghdr) char control[256];
      iovec into{bytes_.data(), bytes_.size()};
      msghdr message{&from, sizeof from, &into, 1, control, sizeof control, 0};
      const ssize_t got = recvmsg(fd_, &message, 0);
      if (got < 0) return;
      take(bytes_.data(), static_cast<size_t>(got), from, arrival_ns(message));
    }
  }

  void take(const uint8_t* bytes, size_t size, const sockaddr_storage& from, int64_t at) {
    const size_t head = is_v4_ && size > 0 ? size_t{4} * (bytes[0] & 0x0f) : 0;
    if (size < head + icmp_bytes + sizeof id_) return;
    const uint8_t* icmp = bytes + head;
    const size_t number = static_cast<size_t>(icmp[6] << 8 | icmp[7]);
    if (icmp[0] != (is_v4_ ? uint8_t{ICMP_ECHOREPLY} : uint8_t{ICMP6_ECHO_REPLY}) ||
        memcmp(icmp + icmp_bytes, &id_, sizeof id_) != 0 || number >= sizes_.size())
      return;
    const auto who = std::find(targets_.begin(), targets_.end(), address_in(from));
    if (who == targets_.end() || !heard_.emplace(who - targets_.begin(), number).second) return;
    const auto i = static_cast<size_t>(who - targets_.begin());
    if (number < small_pings) times_[i].push_back(at - sent_at_[number]);
    answers_[i].packet_max = std::max(answers_[i].packet_max, sizes_[number]);
  }

  int fd_ = -1;
  const unsigned ip_bytes_;
  const bool is_v4_;
  const std::vector<Address>& targets_;
  uint64_t id_ = 0;  // Distinguishes our answers from those of other programs.
  std::vector<uint8_t> bytes_ = std::vector<uint8_t>(packet_bytes_max);
  std::vector<unsigned> sizes_;  // The packet size of each round.
  std::vector<int64_t> sent_at_;
  std::set<std::pair<ptrdiff_t, size_t>> heard_;  // target and round
  std::vector<std::vector<int64_t>> times_;
  std::vector<Ping> answers_;
};

}  // namespace

void set_icmp_checksum(std::vector<uint8_t>& packet) {
  uint32_t sum = 0;
  for (size_t i = 0; i < packet.size(); ++i) sum += static_cast<uint32_t>(packet[i] << (i % 2 == 0 ? 8 : 0));
  while (sum >> 16 != 0) sum = (sum & 0xffff) + (sum >> 16);
  packet[2] = static_cast<uint8_t>(~sum >> 8);
  packet[3] = static_cast<uint8_t>(~sum);
}

Result<std::vector<Ping>> ping(const Address& source, unsigned mtu, const std::vector<Address>& targets) {
  Pinger pinger(source.family, targets);
  RETURN_IF_ERROR(pinger.open(source));
  mtu = std::min<unsigned>(mtu, packet_bytes_max);
  for (unsigned i = 0; i < small_pings; ++i) pinger.round(small_bytes, pace);
  for (unsigned i = 0; i < largest_pings; ++i) pinger.round(mtu, pace);
  for (const unsigned size : usual_sizes)
    if (size < mtu) pinger.round(size, pace);
  pinger.round(small_bytes, time_limit);
  return pinger.result();
}

}  // namespace holdfast::netaddr
