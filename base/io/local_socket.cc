#include "base/io/local_socket.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>

#include "base/time/clock.h"

namespace holdfast {
namespace {

// A socket address is limited to 107 bytes, so it refers to the directory through a descriptor.
template <typename Use>
Result<Descriptor> socket_in(const std::string& folder, const std::string& name, const char* what, Use use) {
  const Descriptor place(open(folder.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  if (place.get() >= 0) {
    Descriptor out(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d/%s", place.get(), name.c_str());
    if (out.get() >= 0 && use(out.get(), reinterpret_cast<const sockaddr*>(&address))) return out;
  }
  const int error = errno;
  return fail(error == ENOENT || error == ECONNREFUSED ? ErrorCode::not_found : ErrorCode::io,
              fmt::format("Cannot {} {}/{}", what, folder, name), error);
}

struct Message {
  Message(char* data, size_t bytes) : part{data, bytes} {
    header.msg_iov = &part;
    header.msg_iovlen = 1;
    header.msg_control = control;
    header.msg_controllen = sizeof control;
  }
  iovec part;
  msghdr header{};
  alignas(cmsghdr) char control[CMSG_SPACE(sizeof(int))] = {};
};

}  // namespace

Result<Descriptor> listen_in(const std::string& folder, const std::string& name) {
  unlink((folder + "/" + name).c_str());
  return socket_in(folder, name, "listen on", [](int fd, const sockaddr* address) {
    return bind(fd, address, sizeof(sockaddr_un)) == 0 && listen(fd, 4) == 0;
  });
}

Result<Descriptor> connect_in(const std::string& folder, const std::string& name) {
  return socket_in(folder, name, "connect to", [](int fd, const sockaddr* address) {
    return connect(fd, address, sizeof(sockaddr_un)) == 0;
  });
}

Status send_descriptor(int socket, char byte, int descriptor) {
  Message message(&byte, 1);
  cmsghdr* rights = CMSG_FIRSTHDR(&message.header);
  rights->cmsg_level = SOL_SOCKET;
  rights->cmsg_type = SCM_RIGHTS;
  rights->cmsg_len = CMSG_LEN(sizeof descriptor);
  memcpy(CMSG_DATA(rights), &descriptor, sizeof descriptor);
  if (sendmsg(socket, &message.header, MSG_NOSIGNAL) == 1) return {};
  return fail(ErrorCode::connection_lost, "Cannot send a descriptor", errno);
}

Result<std::string> receive_exactly(int socket, size_t bytes, Instant until, Descriptor* descriptor) {
  std::string out(bytes, '\0');
  for (size_t have = 0; have < bytes;) {
    if (!wait_ready(socket, POLLIN, until))
      return fail(ErrorCode::timeout, "Cannot receive a message: the peer did not respond in time");
    Message message(out.data() + have, bytes - have);
    const ssize_t got = recvmsg(socket, &message.header, MSG_CMSG_CLOEXEC | MSG_DONTWAIT);
    if (got < 0 && (errno == EINTR || errno == EAGAIN)) continue;
    if (got <= 0)
      return fail(ErrorCode::connection_lost, "Cannot receive a message: the peer closed the connection",
                  got == 0 ? 0 : errno);
    have += static_cast<size_t>(got);
    if (const cmsghdr* rights = CMSG_FIRSTHDR(&message.header); rights && rights->cmsg_type == SCM_RIGHTS) {
      int fd = -1;
      memcpy(&fd, CMSG_DATA(rights), sizeof fd);
      Descriptor received(fd);
      if (descriptor != nullptr) *descriptor = std::move(received);
    }
  }
  return out;
}

Result<std::pair<Descriptor, Descriptor>> socket_pair() {
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return fail(ErrorCode::io, "Cannot create a socket pair", errno);
  return std::pair(Descriptor(ends[0]), Descriptor(ends[1]));
}

bool wait_ready(int fd, short events, Instant deadline) {
  while (true) {
    const int64_t ns = std::max<int64_t>((deadline - uptime_now()).ns, 0);
    const timespec timeout{ns / 1'000'000'000, ns % 1'000'000'000};
    pollfd wanted{fd, events, 0};
    const int ready = ppoll(&wanted, 1, &timeout, nullptr);
    if (ready >= 0 || errno != EINTR) return ready != 0;
  }
}

}  // namespace holdfast
