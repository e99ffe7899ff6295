#include "notify_socket.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <array>
#include <cerrno>
#include <cstring>

#include "base/strings.h"
#include "base/time/clock.h"

namespace holdfast::program {

Result<std::unique_ptr<NotifySocket>> NotifySocket::open(uid_t user) {
  std::unique_ptr<NotifySocket> made(new NotifySocket(user));
  made->ready_ = Descriptor(eventfd(0, EFD_CLOEXEC));
  made->socket_ = Descriptor(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  const int fd = made->socket_.get(), on = 1;
  sockaddr_un name{.sun_family = AF_UNIX};
  auto* generic_name = reinterpret_cast<sockaddr*>(&name);
  socklen_t size = sizeof name;
  // The kernel chooses an abstract name, so nothing is left after a crash.
  if (made->ready_.get() < 0 || fd < 0 || setsockopt(fd, SOL_SOCKET, SO_PASSCRED, &on, sizeof on) != 0 ||
      bind(fd, generic_name, sizeof name.sun_family) != 0 || getsockname(fd, generic_name, &size) != 0)
    return fail(ErrorCode::io, "Cannot open the socket for WaitForReady", errno,
                "Check the limit of open files with: systemctl show -P LimitNOFILE holdfastd");
  made->environment_entry_ = std::string("NOTIFY_SOCKET=@") + (name.sun_path + 1);
  RETURN_IF_ERROR(made->watch_.start(fd, [self = made.get()] {
    self->receive();
    return true;
  }));
  return made;
}

// The control buffer has room only for the credentials, so the kernel closes attached descriptors. That
// completes the barrier of systemd-notify.
void NotifySocket::receive() {
  std::array<char, 4096> text{};
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(ucred))> control{};
  iovec into{text.data(), text.size()};
  msghdr message{
      .msg_iov = &into, .msg_iovlen = 1, .msg_control = control.data(), .msg_controllen = control.size()};
  const ssize_t size = recvmsg(socket_.get(), &message, MSG_CMSG_CLOEXEC);
  const cmsghdr* header = size > 0 ? CMSG_FIRSTHDR(&message) : nullptr;
  if (header == nullptr || header->cmsg_type != SCM_CREDENTIALS) return;
  ucred sender{};
  memcpy(&sender, CMSG_DATA(header), sizeof sender);
  const bool is_program =
      sender.uid == 0 || sender.uid == user_ || (sender.pid > 0 && getsid(sender.pid) == session_);
  if (is_program && is_in(std::string("READY=1"), split(std::string(text.data(), size), '\n')))
    eventfd_write(ready_.get(), 1);
}

bool NotifySocket::wait_until_ready(Duration timeout) const {
  return wait_ready(ready_.get(), POLLIN, uptime_now() + timeout);
}

}  // namespace holdfast::program
