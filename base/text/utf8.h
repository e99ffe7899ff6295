// Sanitizes text from plug-ins, programs and users. Protobuf rejects a whole message that contains invalid
// UTF-8.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace holdfast {

// Whether `c` is the second or a later byte of a UTF-8 character.
constexpr bool is_utf8_continuation(char c) {
  return (static_cast<unsigned char>(c) & 0xc0) == 0x80;
}

// Returns at most `bytes_max` bytes of valid UTF-8, cut between characters. Each invalid byte becomes '?'.
std::string to_utf8(std::string_view text, size_t bytes_max = std::string_view::npos);

// Like to_utf8(), but safe to display on one line. Escapes control characters, line breaks and bidirectional
// marks, for example as "\\n", "\\x1b" and "\\u202e".
std::string in_one_line(std::string_view text, size_t bytes_max = std::string_view::npos);

}  // namespace holdfast
