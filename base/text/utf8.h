// Text from outside (plug-ins, programs, names of users) on its way into a message: Protobuf writes a string
// that is no UTF-8, but its reader refuses the whole message, with everything else in it.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace holdfast {

// Whether `c` is the second or a later byte of a UTF-8 character.
constexpr bool is_utf8_continuation(char c) {
  return (static_cast<unsigned char>(c) & 0xc0) == 0x80;
}

// `text` as UTF-8 of at most `bytes_max` bytes, cut between characters. What is no UTF-8 becomes '?', byte by
// byte.
std::string to_utf8(std::string_view text, size_t bytes_max = std::string_view::npos);

// The same for people, in one line that is what it seems: control characters, ends of lines and marks that
// turn the direction of writing are spelled out, as "\\n", "\\x1b" and "\\u202e".
std::string in_one_line(std::string_view text, size_t bytes_max = std::string_view::npos);

}  // namespace holdfast
