#include "check/host/host_meeting.h"

#include <poll.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include <array>
#include <utility>

#include "base/time/clock.h"
#include "netaddr/socket_address.h"
#include "netaddr/try_ports.h"

namespace holdfast::ops {
namespace {

// The answer is no longer than the request.
constexpr std::string_view question = "holdfast?", answer = "holdfast!";
constexpr size_t nonce_bytes = 8;
constexpr Duration between = Duration::milliseconds(200);

netaddr::Address any(int family) {
  netaddr::Address out;
  out.family = family;
  return out;
}

class Socket {
 public:
  Socket(int family, int type) : fd_(socket(family, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)) {
    const int on = 1;
    // Recent connections must not block the port.
    if (type == SOCK_STREAM) setsockopt(fd_, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (family == AF_INET6) setsockopt(fd_, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on);
  }
  Socket(Socket&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  Socket& operator=(Socket&&) = delete;
  ~Socket() {
    if (fd_ >= 0) close(fd_);
  }
  int fd() const { return fd_; }

 private:
  int fd_;
};

class Meeting {
 public:
  Meeting(std::vector<HostPeer>* peers, uint16_t port) : peers_(*peers), port_(port) {}

  Status open() {
    if (getrandom(nonce_.data(), nonce_.size(), 0) != static_cast<ssize_t>(nonce_.size()))
      return fail(ErrorCode::internal, "Cannot get random numbers for the port test", errno);
    for (const int family : {AF_INET, AF_INET6})
      for (const int type : {SOCK_STREAM, SOCK_DGRAM}) {
        Socket socket(family, type);
        if (socket.fd() < 0 && family == AF_INET6) continue;  // The kernel has no IPv6.
        const netaddr::SocketAddress here(any(family), port_);
        if (bind(socket.fd(), here.get(), here.size()) != 0 ||
            (type == SOCK_STREAM && listen(socket.fd(), 64) != 0))
          return fail(ErrorCode::busy,
                      fmt::format("Cannot listen on {} port {}",
                                  std::string(type == SOCK_STREAM ? "TCP" : "UDP"), port_),
                      errno);
        sockets_.push_back(std::move(socket));
        types_.push_back(type);
        families_.push_back(family);
      }
    return {};
  }

  void run(Duration time) {
    for (HostPeer& peer : peers_) peer.tcp_error = peer.udp_error = "no answer";
    const Instant until = uptime_now() + time;
    while (uptime_now() < until) {
      for (const int family : {AF_INET, AF_INET6}) connect_to_all(family);
      ask_all();
      const Instant next = uptime_now() + between;
      for (Duration left = between; left.ns > 0; left = next - uptime_now()) serve(left);
    }
  }

 private:
  void connect_to_all(int family) {
    std::vector<HostPeer*> asked;
    std::vector<netaddr::Port> ports;
    for (HostPeer& peer : peers_) {
      const auto to = netaddr::Address::parse(peer.address);
      if (peer.tcp_error.empty() || !to || to->family != family) continue;
      asked.push_back(&peer);
      ports.push_back({*to, port_});
    }
    if (asked.empty()) return;
    const auto taken = netaddr::try_ports(any(family), ports, between);
    for (size_t i = 0; i < asked.size(); ++i) asked[i]->tcp_error = taken[i] ? "" : taken[i].error().text();
  }

  void ask_all() {
    for (const HostPeer& peer : peers_) {
      const auto to = netaddr::Address::parse(peer.address);
      if (!to || peer.udp_error.empty()) continue;
      const netaddr::SocketAddress there(*to, port_);
      const std::string text = std::string(question) + std::string(nonce_.begin(), nonce_.end());
      for (size_t i = 0; i < sockets_.size(); ++i)
        if (types_[i] == SOCK_DGRAM && families_[i] == to->family)
          (void)sendto(sockets_[i].fd(), text.data(), text.size(), 0, there.get(), there.size());
    }
  }

  void serve(Duration left) {
    std::vector<pollfd> waiting;
    for (const Socket& socket : sockets_) waiting.push_back({socket.fd(), POLLIN, 0});
    if (poll(waiting.data(), waiting.size(), static_cast<int>(left.ms()) + 1) <= 0) return;
    for (size_t i = 0; i < waiting.size(); ++i) {
      if (waiting[i].revents == 0) continue;
      if (types_[i] == SOCK_DGRAM)
        hear(waiting[i].fd);
      else if (const int caller = accept(waiting[i].fd, nullptr, nullptr); caller >= 0)
        close(caller);
    }
  }

  void hear(int fd) {
    char bytes[64];
    sockaddr_storage from{};
    socklen_t size = sizeof from;
    const ssize_t got = recvfrom(fd, bytes, sizeof bytes, 0, reinterpret_cast<sockaddr*>(&from), &size);
    if (got != static_cast<ssize_t>(question.size() + nonce_bytes)) return;
    if (memcmp(bytes, question.data(), question.size()) == 0) {
      memcpy(bytes, answer.data(), answer.size());
      (void)sendto(fd, bytes, static_cast<size_t>(got), 0, reinterpret_cast<sockaddr*>(&from), size);
      return;
    }
    if (memcmp(bytes, answer.data(), answer.size()) != 0 ||
        memcmp(bytes + answer.size(), nonce_.data(), nonce_.size()) != 0)
      return;
    const std::string address = netaddr::address_in(from).to_string();
    for (HostPeer& peer : peers_)
      if (peer.address == address) peer.udp_error.clear();
  }

  std::vector<HostPeer>& peers_;
  const uint16_t port_;
  std::array<char, nonce_bytes> nonce_{};
  std::vector<Socket> sockets_;
  std::vector<int> types_, families_;
};

}  // namespace

Status meet(std::vector<HostPeer>* peers, uint16_t port, Duration time) {
  Meeting meeting(peers, port);
  RETURN_IF_ERROR(meeting.open());
  meeting.run(time);
  return {};
}

}  // namespace holdfast::ops
