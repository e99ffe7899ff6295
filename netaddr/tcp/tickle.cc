#include "netaddr/tcp/tickle.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <cerrno>

#include "netaddr/frame.h"
#include "netaddr/socket_address.h"

namespace holdfast::netaddr {
namespace {

// A segment for a dead client on the same link occupies the buffer until address resolution fails.
constexpr int tickle_buffer_bytes = 8 << 20;

}  // namespace

Result<TickleSocket> TickleSocket::open(const InterfaceAddress& source) {
  TickleSocket out;
  out.source_ = source.address;
  out.socket_ =
      Descriptor(socket(source.address.family, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, IPPROTO_TCP));
  const int fd = out.socket_.get();
  // The kernel uses the interface only for a link-local address.
  const SocketAddress local(source.address, 0, source.interface);
  if (fd < 0 || bind(fd, local.get(), local.size()) != 0)
    return fail(ErrorCode::io, fmt::format("Cannot open a raw socket on {}", source.address.to_string()),
                errno);
  // With the default size, only fewer segments fit.
  setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &tickle_buffer_bytes, sizeof tickle_buffer_bytes);
  return out;
}

Status TickleSocket::send(const Connection& connection) const {
  const std::string segment =
      tcp_ack({source_, connection.local_port}, {connection.client, connection.client_port});
  const SocketAddress to(connection.client, 0);
  if (sendto(socket_.get(), segment.data(), segment.size(), 0, to.get(), to.size()) >= 0) return {};
  const int error = errno;
  return fail(ErrorCode::io, fmt::format("Cannot send to {}", connection.client.to_string()), error);
}

}  // namespace holdfast::netaddr
