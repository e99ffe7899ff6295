#include "base/io/frame.h"
#include <poll.h>
#include <sys/socket.h>
#include "base/bytes.h"

namespace holdfast {
namespace {

Result<size_t> checked_length(std::string_view prefix, size_t limit) {
  const size_t length = frame_length(prefix);
  if (length <= limit) return length;
  return fail(ErrorCode::corrupt,
              fmt::format("Cannot read a message of {} bytes: the limit is {}", length, limit), 0,
              "Check that both programs belong to the same release of Holdfast");
}

}  // namespace

std::string make_frame(std::string_view message) {
  std::string frame(frame_prefix_bytes, '\0');
  put_le(as_u8(frame), message.size(), frame_prefix_bytes);
  frame += message;
  return frame;
}

size_t frame_length(std::string_view prefix) {
  return get_le(reinterpret_cast<const uint8_t*>(prefix.data()), frame_prefix_bytes);
}

Result<std::optional<std::string>> take_frame(std::string& buffer, size_t limit) {
  if (buffer.size() < frame_prefix_bytes) return std::nullopt;
  HOLDFAST_TRY(const size_t length, checked_length(buffer, limit));
  if (buffer.size() < frame_prefix_bytes + length) return std::nullopt;
  std::string message = buffer.substr(frame_prefix_bytes, length);
  buffer.erase(0, frame_prefix_bytes + length);
  return message;
}

Status send_frame(int socket, std::string_view message, Instant deadline) {
  const std::string frame = make_frame(message);
  for (std::string_view rest = frame; !rest.empty();) {
    const ssize_t sent = send(socket, rest.data(), rest.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    if (sent >= 0)
      rest.remove_prefix(static_cast<size_t>(sent));
    else if (errno != EAGAIN && errno != EINTR)
      return fail(ErrorCode::connection_lost, "Cannot send a message: the peer closed the connection", errno);
    else if (!wait_ready(socket, POLLOUT, deadline))
      return fail(ErrorCode::timeout, "Cannot send a message: the peer stopped reading");
  }
  return {};
}

Result<std::string> receive_frame(int socket, Instant deadline, size_t limit, Descriptor* attached) {
  HOLDFAST_TRY(const std::string prefix, receive_exactly(socket, frame_prefix_bytes, deadline, attached));
  HOLDFAST_TRY(const size_t length, checked_length(prefix, limit));
  return receive_exactly(socket, length, deadline, attached);
}

}  // namespace holdfast
