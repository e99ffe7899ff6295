#include "base/text/utf8.h"

#include <algorithm>
#include <cstdint>
#include <cstdio>

namespace holdfast {
namespace {

// Returns the length of the first character, or 0 if it is invalid. RFC 3629 forbids surrogates, overlong
// forms and values above U+10FFFF.
size_t character_bytes(std::string_view text) {
  auto byte = [&](size_t i) { return i < text.size() ? static_cast<uint8_t>(text[i]) : uint8_t{0}; };
  auto follows = [&](size_t i, uint8_t low = 0x80, uint8_t high = 0xbf) {
    return byte(i) >= low && byte(i) <= high;
  };
  const uint8_t first = byte(0);
  if (first < 0x80) return 1;
  if (first < 0xc2 || first > 0xf4) return 0;
  if (first < 0xe0) return follows(1) ? 2 : 0;
  if (first < 0xf0) {
    const bool second = first == 0xe0   ? follows(1, 0xa0)
                        : first == 0xed ? follows(1, 0x80, 0x9f)
                                        : follows(1);
    return second && follows(2) ? 3 : 0;
  }
  const bool second = first == 0xf0 ? follows(1, 0x90) : first == 0xf4 ? follows(1, 0x80, 0x8f) : follows(1);
  return second && follows(2) && follows(3) ? 4 : 0;
}

uint32_t character_at_front(std::string_view text, size_t bytes) {
  const auto first = static_cast<uint8_t>(text[0]);
  uint32_t out = bytes == 1 ? first : first & (0x7f >> bytes);
  for (size_t i = 1; i < bytes; ++i) out = out << 6 | (static_cast<uint8_t>(text[i]) & 0x3f);
  return out;
}

// True for Unicode category Cc, line and paragraph separators, and Bidi_Control.
bool deceives(uint32_t c) {
  return c < 0x20 || (c >= 0x7f && c < 0xa0) || c == 0x61c || c == 0x200e || c == 0x200f ||
         (c >= 0x2028 && c <= 0x202e) || (c >= 0x2066 && c <= 0x2069);
}

// Moves the leading bytes from `lowest` to '~' to `out`. Most text is ASCII, and needs no decoding.
void move_ascii(char lowest, std::string_view* text, std::string* out, size_t bytes_max) {
  const char* const begin = text->data();
  const char* const limit = begin + std::min(text->size(), bytes_max - out->size());
  const char* end = begin;
  while (end != limit && *end >= lowest && *end <= '~') ++end;
  out->append(begin, end);
  text->remove_prefix(static_cast<size_t>(end - begin));
}

}  // namespace

std::string to_utf8(std::string_view text, size_t bytes_max) {
  std::string out;
  while (!text.empty()) {
    move_ascii('\t', &text, &out, bytes_max);
    if (text.empty()) break;
    const size_t known = character_bytes(text), size = known == 0 ? 1 : known;
    if (out.size() + size > bytes_max) break;
    if (known == 0)
      out += '?';
    else
      out += text.substr(0, size);
    text.remove_prefix(size);
  }
  return out;
}

std::string in_one_line(std::string_view text, size_t bytes_max) {
  std::string out;
  for (std::string_view left = text; !left.empty();) {
    move_ascii(' ', &left, &out, bytes_max);
    if (left.empty()) break;
    const size_t known = character_bytes(left), size = known == 0 ? 1 : known;
    std::string shown = known == 0 ? "?" : std::string(left.substr(0, size));
    if (const uint32_t c = known == 0 ? 0x3f : character_at_front(left, size); deceives(c)) {
      char spelled[16];
      snprintf(spelled, sizeof spelled, c < 0x100 ? "\\x%02x" : "\\u%04x", c);
      shown = c == '\n' ? "\\n" : c == '\t' ? "\\t" : spelled;
    }
    if (out.size() + shown.size() > bytes_max) break;
    out += shown;
    left.remove_prefix(size);
  }
  return out;
}

}  // namespace holdfast
