// Text helpers. None depends on the locale.
#pragma once
#include <fmt/core.h>
#include <algorithm>
#include <charconv>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast {

template <typename Range, typename Item>
bool is_in(const Item& item, const Range& range) {
  return std::find(std::begin(range), std::end(range), item) != std::end(range);
}

// Appends `item`, after the separator unless `list` is empty.
void append_item(std::string& list, std::string_view separator, std::string_view item);
template <typename Range>
std::string join(const Range& items, std::string_view separator = ", ") {
  std::string out;
  for (const auto& item : items) append_item(out, separator, item);
  return out;
}
// Like std::getline(), returns no empty item after a final separator.
std::vector<std::string> split(std::string_view text, char separator);
// Removes ASCII white space from both ends.
std::string trim(std::string_view text);
// Returns "TEXT: REASON", or only the text if the reason is empty.
std::string with_reason(const std::string& text, const std::string& reason);
// Returns the part after the last slash.
std::string base_name(const std::string& path);
std::string to_hex(const uint8_t* bytes, size_t size);

// Returns nullopt unless the whole text is a number that fits the type.
template <typename Number>
std::optional<Number> to_number(std::string_view text, int base = 10) {
  Number value{};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value, base);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(value) : std::nullopt;
}

constexpr char lower_ascii(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c;
}

inline std::string to_lower_ascii(std::string text) {
  for (char& c : text) c = lower_ascii(c);
  return text;
}

inline bool same_letters(std::string_view a, std::string_view b) {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(),
                    [](char x, char y) { return lower_ascii(x) == lower_ascii(y); });
}

// True if the text has only ASCII letters, digits and characters of `extra`.
bool is_alphanumeric(std::string_view text, std::string_view extra);

// `format` is that of strftime(3).
std::string format_utc(int64_t unix_time, const char* format = "%Y%m%dT%H%M%SZ");
std::string format_local(int64_t unix_time, const char* format = "%F %T");
// "1.5 s"
std::string format_seconds(int64_t ms);

}  // namespace holdfast
