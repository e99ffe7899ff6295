#include "base/text/saved_text.h"

#include <algorithm>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <sstream>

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
std::string from_utf16(const std::string& bytes, size_t at, bool little) {
  std::string out;
  const auto unit = [&](size_t i) -> uint32_t {
    const auto first = static_cast<uint8_t>(bytes[i]), second = static_cast<uint8_t>(bytes[i + 1]);
    return little ? first | second << 8 : first << 8 | second;
  };
  for (; at + 1 < bytes.size(); at += 2) {
    uint32_t character = unit(at);
    if (character >= 0xd800 && character < 0xdc00 && at + 3 < bytes.size()) {
      at += 2;
      character = 0x10000 + ((character - 0xd800) << 10) + (unit(at) - 0xdc00);
    }
    append(character, &out);
  }
  return out;
}

}  // namespace

Result<std::string> text_of(std::string bytes, const std::string& file) {
  if (bytes.starts_with("\xef\xbb\xbf")) bytes.erase(0, 3);
  const auto zero = [&](size_t i) { return i < bytes.size() && bytes[i] == 0; };
  if (bytes.starts_with("\xff\xfe"))
    bytes = from_utf16(bytes, 2, true);
  else if (bytes.starts_with("\xfe\xff"))
    bytes = from_utf16(bytes, 2, false);
  else if (zero(1) && zero(3))  // no byte order mark, but the text starts with ASCII
    bytes = from_utf16(bytes, 0, true);
  else if (zero(0) && zero(2))
    bytes = from_utf16(bytes, 0, false);
  // Lines that end with a carriage return alone, as old systems save them.
  if (bytes.find('\n') == std::string::npos) std::replace(bytes.begin(), bytes.end(), '\r', '\n');
  const std::string readable = to_utf8(bytes);
  if (readable == bytes) return bytes;
  const auto wrong = std::mismatch(bytes.begin(), bytes.end(), readable.begin()).first;
  return fail(ErrorCode::invalid_argument,
              fmt::format("{}:{}: invalid UTF-8", file, 1 + std::count(bytes.begin(), wrong, '\n')), 0,
              "Save the file as UTF-8");
}

Error json_trouble(const std::string& text, const std::string& file) {
  std::string what = "invalid JSON";
  size_t at = 0;
  try {
    [[maybe_unused]] const auto parsed = nlohmann::json::parse(text);
  } catch (const nlohmann::json::parse_error& error) {
    const std::string_view said = error.what();
    at = std::min(error.byte, text.size());
    // "[json.exception…] parse error at line 1, column 9: syntax error while parsing value - unexpected …"
    if (const size_t detail = said.find(" - "); detail != said.npos)
      what += ": " + std::string(said.substr(detail + 3));
  }
  const auto line = 1 + std::count(text.begin(), text.begin() + static_cast<ptrdiff_t>(at), '\n');
  return {ErrorCode::invalid_argument, 0, file + ":" + std::to_string(line) + ": " + what, ""};
}

Error toml_trouble(const std::string& text, const std::string& file, size_t line, const std::string& said) {
  std::istringstream lines(text);
  std::string wrong;
  for (size_t i = 0; i < line; ++i) std::getline(lines, wrong);
  const bool plain =
      std::all_of(wrong.begin(), wrong.end(), [](char c) { return static_cast<unsigned char>(c) < 0x80; });
  return {ErrorCode::invalid_argument, 0, file + ":" + std::to_string(line) + ": " + said,
          plain
              ? "Use TOML syntax: [section], name = \"text\", lists in [ ]"
              : "Use ASCII for names and numbers, and plain quotes (\" or ') instead of typographic quotes"};
}

}  // namespace holdfast
