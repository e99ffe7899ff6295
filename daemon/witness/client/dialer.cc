#include "witness/client/dialer.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <memory>

#include "base/time/clock.h"
#include "config/node_config.h"

namespace holdfast::witness {
namespace {

// A connection gives up a silent network after this time, if the witness has another network. A slow witness
// is not affected, because its kernel still acknowledges.
constexpr int silent_network_ms = 500;
// Both directions then fit the smallest MTU of IPv6. An idle session has only small messages, so a switch
// that drops large frames would otherwise show only in a takeover.
constexpr int segment_bytes_max = 1220;
// A connected endpoint waits this long for an endpoint with a lower rank.
constexpr Duration head_start = Duration::milliseconds(200);

std::unexpected<Error> connect_error(const Endpoint& to, int error) {
  return fail(ErrorCode::unreachable, fmt::format("Cannot connect to {}", host_port(to.address, to.port)),
              error, "Check the firewall, and run on that machine: systemctl status holdfast-witness");
}

Result<Descriptor> start_connect(const Endpoint& to, bool has_alternative) {
  const addrinfo hints{.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM};
  addrinfo* found = nullptr;
  if (getaddrinfo(to.address.c_str(), std::to_string(to.port).c_str(), &hints, &found) != 0)
    return connect_error(to, EINVAL);
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(found, freeaddrinfo);
  Descriptor out(socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  const auto set = [&](int option, int value) {
    return setsockopt(out.get(), IPPROTO_TCP, option, &value, sizeof value) == 0;
  };
  if (out.get() < 0 || !set(TCP_MAXSEG, segment_bytes_max) ||
      (has_alternative && !set(TCP_USER_TIMEOUT, silent_network_ms)) ||
      (connect(out.get(), found->ai_addr, found->ai_addrlen) != 0 && errno != EINPROGRESS))
    return connect_error(to, errno);
  return out;
}

}  // namespace

void FailedAddresses::add(const std::string& address) {
  const std::lock_guard lock(mutex_);
  ranks_[address] = ++failures_;
}

uint64_t FailedAddresses::rank_of(const std::string& address) const {
  const std::lock_guard lock(mutex_);
  const auto found = ranks_.find(address);
  return found == ranks_.end() ? 0 : found->second;
}

Dialer::Dialer(const std::vector<Endpoint>& endpoints, const FailedAddresses& failed)
    : head_start_ends_(uptime_now() + head_start),
      error_(connect_error(endpoints.front(), ETIMEDOUT).error()) {
  for (const auto& endpoint : endpoints) {
    if (auto started = start_connect(endpoint, endpoints.size() > 1))
      attempts_.push_back({endpoint, std::move(*started), failed.rank_of(endpoint.address)});
    else
      error_ = started.error();
  }
  std::ranges::stable_sort(attempts_, {}, &Attempt::rank);
}

// Returns the index of the first attempt whose connect has succeeded or failed.
std::optional<size_t> Dialer::wait_for_attempt(Instant deadline) const {
  for (Instant now = uptime_now(); now < deadline && !attempts_.empty(); now = uptime_now()) {
    const bool has_head_start = now < head_start_ends_;
    std::vector<pollfd> entries;
    for (const Attempt& attempt : attempts_)
      if (!has_head_start || attempt.rank == attempts_.front().rank)
        entries.push_back({attempt.socket.get(), POLLOUT, 0});
    const Duration wait = (has_head_start ? std::min(deadline, head_start_ends_) : deadline) - now;
    if (poll(entries.data(), entries.size(), static_cast<int>(wait.ms() + 1)) < 0 && errno != EINTR) break;
    for (size_t i = 0; i < entries.size(); ++i)
      if (entries[i].revents != 0) return i;
  }
  return std::nullopt;
}

Result<Dialer::Connected> Dialer::next(Instant deadline) {
  while (const auto index = wait_for_attempt(deadline)) {
    Attempt attempt = std::move(attempts_[*index]);
    attempts_.erase(attempts_.begin() + static_cast<ptrdiff_t>(*index));
    int error = 0;
    socklen_t size = sizeof error;
    if (getsockopt(attempt.socket.get(), SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
    if (error == 0) return Connected{std::move(attempt.socket), attempt.endpoint.address};
    error_ = connect_error(attempt.endpoint, error).error();
  }
  return fail(error_);
}

}  // namespace holdfast::witness
