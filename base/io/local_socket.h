// Unix sockets in directories with paths of any length, and descriptor passing.
#pragma once

#include <unistd.h>

#include <string>
#include <utility>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast {

// Owns a file descriptor. -1 means no descriptor.
class Descriptor {
 public:
  explicit Descriptor(int fd = -1) : fd_(fd) {}
  Descriptor(Descriptor&& other) noexcept : fd_(other.release()) {}
  Descriptor& operator=(Descriptor&& other) noexcept {
    std::swap(fd_, other.fd_);
    return *this;
  }
  ~Descriptor() {
    if (fd_ >= 0) close(fd_);
  }
  int get() const { return fd_; }
  // A name that leads to the open file, for calls that take no descriptor.
  std::string path() const { return "/proc/self/fd/" + std::to_string(fd_); }
  int release() { return std::exchange(fd_, -1); }

 private:
  int fd_;
};

// This socket exists in the state directory of a resource monitor during node maintenance.
inline constexpr const char* handover_socket = "monitor.sock";

// Neither function blocks. listen_in() replaces an existing socket.
Result<Descriptor> listen_in(const std::string& folder, const std::string& name);
Result<Descriptor> connect_in(const std::string& folder, const std::string& name);

// Sends `descriptor` attached to one byte of data.
Status send_descriptor(int socket, char byte, int descriptor);
// Reads exactly `bytes` bytes, and stores a passed descriptor in `descriptor`. Errors: timeout,
// connection_lost.
Result<std::string> receive_exactly(int socket, size_t bytes, Instant until, Descriptor* descriptor);

// Returns two connected stream sockets.
Result<std::pair<Descriptor, Descriptor>> socket_pair();
// Waits for poll events or an error on `fd`. Returns false at the deadline.
bool wait_ready(int fd, short events, Instant deadline);

}  // namespace holdfast
