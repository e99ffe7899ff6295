#include "journal/journal_pipe.h"

#include <sys/socket.h>

#include <cerrno>
#include <string>

#include "base/bytes.h"

namespace holdfast {
namespace {

constexpr size_t header_size = 4;

tl::unexpected<Error> lost() {
  return fail(ErrorCode::connection_lost, "the other side closed the socket");
}

Status receive(int fd, char* to, size_t size) {
  while (size > 0) {
    const ssize_t n = recv(fd, to, size, 0);
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) return lost();
    to += n;
    size -= static_cast<size_t>(n);
  }
  return {};
}

}  // namespace

Status write_message(int fd, const google::protobuf::MessageLite& message) {
  std::string out(header_size, '\0');
  put_le(as_u8(out), message.ByteSizeLong(), header_size);
  message.AppendToString(&out);
  for (size_t sent = 0; sent < out.size();) {
    const ssize_t n = send(fd, out.data() + sent, out.size() - sent, MSG_NOSIGNAL);
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) return lost();
    sent += static_cast<size_t>(n);
  }
  return {};
}

Status read_message(int fd, google::protobuf::MessageLite* message) {
  std::string bytes(header_size, '\0');
  HOLDFAST_CHECK(receive(fd, bytes.data(), bytes.size()));
  bytes.resize(get_le(as_u8(bytes), header_size));
  HOLDFAST_CHECK(receive(fd, bytes.data(), bytes.size()));
  if (!message->ParseFromString(bytes))
    return fail(ErrorCode::corrupt, "a message about the journal cannot be decoded");
  return {};
}

}  // namespace holdfast
