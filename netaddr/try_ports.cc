#include "netaddr/try_ports.h"

#include <errno.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <utility>

#include "base/time/clock.h"
#include "netaddr/socket_address.h"

namespace holdfast::netaddr {
namespace {

Status outcome(int error) {
  if (error == 0) return {};
  return fail(error == ECONNREFUSED ? ErrorCode::not_found : ErrorCode::unreachable, "Cannot connect", error);
}

// Returns the connecting socket, or -1 with the cause in `error`.
int begin(const Address& source, const Port& port, int* error) {
  const int fd = socket(port.address.family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  const SocketAddress from(source, 0), to(port.address, port.number);
  if (fd >= 0 && bind(fd, from.get(), from.size()) == 0 &&
      (connect(fd, to.get(), to.size()) == 0 || errno == EINPROGRESS))
    return fd;
  *error = errno;
  if (fd >= 0) close(fd);
  return -1;
}

}  // namespace

std::vector<Status> try_ports(const Address& source, const std::vector<Port>& ports, Duration limit) {
  std::vector<Status> out(ports.size());
  std::vector<pollfd> open(ports.size());
  size_t waiting = 0;
  for (size_t i = 0; i < ports.size(); ++i) {
    int error = 0;
    open[i] = {begin(source, ports[i], &error), POLLOUT, 0};
    if (open[i].fd < 0) out[i] = outcome(error);
    waiting += open[i].fd >= 0;
  }
  const Instant until = uptime_now() + limit;
  for (Duration left = limit; waiting > 0 && left.ns > 0; left = until - uptime_now()) {
    if (poll(open.data(), open.size(), static_cast<int>(left.ms()) + 1) <= 0) continue;
    for (size_t i = 0; i < open.size(); ++i) {
      if (open[i].fd < 0 || open[i].revents == 0) continue;
      int error = 0;
      socklen_t size = sizeof error;
      getsockopt(open[i].fd, SOL_SOCKET, SO_ERROR, &error, &size);
      out[i] = outcome(error);
      close(std::exchange(open[i].fd, -1));
      --waiting;
    }
  }
  for (size_t i = 0; i < open.size(); ++i) {
    if (open[i].fd < 0) continue;
    out[i] = outcome(ETIMEDOUT);
    close(open[i].fd);
  }
  return out;
}

}  // namespace holdfast::netaddr
