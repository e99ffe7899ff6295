#include "base/text/saved_text.h"

#include <algorithm>
#include <cstdint>

#include "base/text/utf8.h"

namespace holdfast {
namespace {

void append(uint32_t character, std::string* out) {
  const auto tail = [&](int shift) { *out += static_cast<char>(0x80 | ((character >> shift) & 0x3f)); };
  if (character < 0x80) {
    *out += static_cast<char>(character);
  } else if (character < 0x800) {
    *out += static_cast<char>(0xc0 | (character >> 6));
    tail(0);
  } else if (character < 0x10000) {
    *out += static_cast<char>(0xe0 | (character >> 12));
    tail(6), tail(0);
  } else {
    *out += static_cast<char>(0xf0 | (character >> 18));
    tail(12), tail(6), tail(0);
  }
}

// Drops an incomplete code unit at the end.
std::string from_utf16(const std::string& bytes, bool little) {
  std::string out;
  const auto unit = [&](size_t i) -> uint32_t {
    const auto first = static_cast<uint8_t>(bytes[i]), second = static_cast<uint8_t>(bytes[i + 1]);
    return little ? first | second << 8 : first << 8 | second;
  };
  for (size_t at = 0; at + 1 < bytes.size(); at += 2) {
    uint32_t character = unit(at);
    // A surrogate without its partner becomes invalid UTF-8, which the caller refuses.
    if ((character & 0xfc00) == 0xd800 && at + 3 < bytes.size() && (unit(at + 2) & 0xfc00) == 0xdc00) {
      at += 2;
      character = 0x10000 + ((character - 0xd800) << 10) + (unit(at) - 0xdc00);
    }
    append(character, &out);
  }
  return out;
}

// Replaces "\r\n" and a single '\r' by '\n'.
void unify_line_ends(std::string* text) {
  size_t kept = text->find('\r');
  if (kept == std::string::npos) return;
  char* const data = text->data();
  for (size_t at = kept; at < text->size(); ++at) {
    if (data[at] != '\r')
      data[kept++] = data[at];
    else if (data[at + 1] != '\n')
      data[kept++] = '\n';
  }
  text->resize(kept);
}

}  // namespace

Result<std::string> text_of(std::string bytes, const std::string& file) {
  if (bytes.starts_with("PK\x03\x04"))
    return fail(ErrorCode::invalid_argument,
                fmt::format("Cannot read {}: expected text, found a ZIP archive", file), 0,
                "Extract the text file with: unzip ARCHIVE");
  constexpr std::string_view byte_order_mark = "\xef\xbb\xbf";
  const auto zero = [&](size_t i) { return i < bytes.size() && bytes[i] == 0; };
  // Without a byte order mark, UTF-16 is recognized by the ASCII characters at its start.
  const bool little = bytes.starts_with("\xff\xfe") || (!zero(0) && zero(1) && zero(3));
  const bool big = bytes.starts_with("\xfe\xff") || (zero(0) && !zero(1) && zero(2));
  if (little || big) bytes = from_utf16(bytes, little);
  size_t marks = 0;
  while (std::string_view(bytes).substr(marks).starts_with(byte_order_mark)) marks += byte_order_mark.size();
  bytes.erase(0, marks);
  unify_line_ends(&bytes);
  const auto refuse = [&](size_t at, const char* problem) {
    const auto line = 1 + std::ranges::count(std::string_view(bytes).substr(0, at), '\n');
    return fail(error_at(file, static_cast<size_t>(line), problem, "Save the file as UTF-8 text"));
  };
  if (const size_t at = bytes.find('\0'); at != std::string::npos)
    return refuse(at, "expected text, found a zero byte");
  const std::string readable = to_utf8(bytes);
  if (readable == bytes) return bytes;
  return refuse(static_cast<size_t>(std::ranges::mismatch(bytes, readable).in1 - bytes.begin()),
                "invalid UTF-8");
}

std::vector<TextLine> nonblank_lines(std::string_view text) {
  std::vector<TextLine> lines;
  for (size_t number = 1; !text.empty(); ++number) {
    const std::string_view line = text.substr(0, text.find('\n'));
    if (!trim(line).empty()) lines.push_back({number, std::string(line)});
    text.remove_prefix(std::min(line.size() + 1, text.size()));
  }
  return lines;
}

Error error_at(const std::string& file, size_t line, const std::string& problem, std::string hint) {
  return {ErrorCode::invalid_argument, 0, fmt::format("{}:{}: {}", file, line, problem), std::move(hint)};
}

std::string excerpt(std::string_view value) {
  constexpr size_t bytes_max = 100;
  return to_utf8(value, bytes_max) + (value.size() > bytes_max ? "…" : "");
}

}  // namespace holdfast
