#include "monitor/frames.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/io/frame.h"
#include "base/io/local_socket.h"

namespace holdfast::monitor {

FrameSocket::FrameSocket(int fd) : fd_(fd) {
  fcntl(fd_, F_SETFL, fcntl(fd_, F_GETFL) | O_NONBLOCK);
  fcntl(fd_, F_SETFD, FD_CLOEXEC);
}

FrameSocket::~FrameSocket() {
  close(fd_);
}

Status FrameSocket::receive() {
  char chunk[65536];
  while (true) {
    ssize_t n = recv(fd_, chunk, sizeof chunk, 0);
    if (n > 0) {
      in_.append(chunk, static_cast<size_t>(n));
      continue;
    }
    if (n < 0 && errno == EINTR) continue;
    if (n < 0 && errno == EAGAIN) return {};
    if (n == 0)
      return fail(ErrorCode::connection_lost,
                  "the connection between holdfastd and the resource monitor was closed");
    return fail(ErrorCode::connection_lost, "the connection between holdfastd and the resource monitor broke",
                errno);
  }
}

Result<std::optional<std::string>> FrameSocket::next() {
  return take_frame(in_, frame_size_max);
}

void FrameSocket::replace(int fd) {
  dup3(fd, fd_, O_CLOEXEC);
  close(fd);
  fcntl(fd_, F_SETFL, fcntl(fd_, F_GETFL) | O_NONBLOCK);
  in_.clear();
  out_.clear();
  sent_ = 0;
}

Status FrameSocket::send(const std::string& message, int descriptor) {
  out_ += make_frame(message);
  if (descriptor >= 0) {
    RETURN_IF_ERROR(send_descriptor(fd_, out_[sent_], descriptor));
    ++sent_;
  }
  return flush();
}

Status FrameSocket::flush() {
  while (sent_ < out_.size()) {
    ssize_t n = ::send(fd_, out_.data() + sent_, out_.size() - sent_, MSG_NOSIGNAL);
    if (n < 0 && errno == EINTR) continue;
    if (n < 0 && errno == EAGAIN) return {};
    if (n < 0)
      return fail(ErrorCode::connection_lost, "Cannot send between holdfastd and the resource monitor",
                  errno);
    sent_ += static_cast<size_t>(n);
  }
  out_.clear();
  sent_ = 0;
  return {};
}

}  // namespace holdfast::monitor
