#include "base/strings.h"
#include <array>
#include <ctime>

namespace holdfast {
namespace {

std::string format_time(time_t time, const char* format, tm* (*convert)(const time_t*, tm*)) {
  tm parts{};
  convert(&time, &parts);
  std::array<char, 64> text{};
  return {text.data(), strftime(text.data(), text.size(), format, &parts)};
}

}  // namespace

void append_item(std::string& list, std::string_view separator, std::string_view item) {
  if (!list.empty()) list += separator;
  list += item;
}

std::vector<std::string> split(std::string_view text, char separator) {
  std::vector<std::string> items;
  for (size_t at = 0; at < text.size(); at += items.back().size() + 1)
    items.emplace_back(text.substr(at, text.find(separator, at) - at));
  return items;
}

std::string trim(std::string_view text) {
  constexpr std::string_view space = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(space), text.size()));
  return std::string(text.substr(0, text.find_last_not_of(space) + 1));
}

std::string with_reason(const std::string& text, const std::string& reason) {
  return reason.empty() ? text : text + ": " + reason;
}

std::string base_name(const std::string& path) {
  return path.substr(path.rfind('/') + 1);
}

std::string to_hex(const uint8_t* bytes, size_t size) {
  std::string out;
  for (size_t i = 0; i < size; ++i) out += fmt::format("{:02x}", bytes[i]);
  return out;
}

bool is_alphanumeric(std::string_view text, std::string_view extra) {
  return std::ranges::all_of(text, [&](char c) {
    return (lower_ascii(c) >= 'a' && lower_ascii(c) <= 'z') || (c >= '0' && c <= '9') || is_in(c, extra);
  });
}

std::string format_utc(int64_t unix_time, const char* format) {
  return format_time(unix_time, format, gmtime_r);
}

std::string format_local(int64_t unix_time, const char* format) {
  return format_time(unix_time, format, localtime_r);
}

std::string format_seconds(int64_t ms) {
  return fmt::format("{:.1f} s", static_cast<double>(std::max<int64_t>(ms, 0)) / 1000);
}

}  // namespace holdfast
