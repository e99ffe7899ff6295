// Messages on a stream. A frame is a 32-bit little-endian length, followed by the message.
#pragma once
#include <optional>
#include <string>
#include <string_view>
#include "base/io/local_socket.h"

namespace holdfast {

constexpr size_t frame_prefix_bytes = 4;

std::string make_frame(std::string_view message);
// Returns the length of the message. `prefix` has at least frame_prefix_bytes.
size_t frame_length(std::string_view prefix);
// Removes the first frame from `buffer` and returns its message, or nullopt if the frame is incomplete.
// Fails with `corrupt` if the message is longer than `limit`.
Result<std::optional<std::string>> take_frame(std::string& buffer, size_t limit);

// These block on a stream socket. After an error (timeout, connection_lost, corrupt), close the socket.
Status send_frame(int socket, std::string_view message, Instant deadline = Instant::infinite());
Result<std::string> receive_frame(int socket, Instant deadline = Instant::infinite(),
                                  size_t limit = UINT32_MAX, Descriptor* attached = nullptr);

}  // namespace holdfast
