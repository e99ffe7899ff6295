#include "ops/pacemaker/cib/values.h"

#include <algorithm>
#include <array>

#include "base/strings.h"

namespace holdfast::pacemaker {
namespace {

constexpr uint64_t second_ms = 1000, minute_ms = 60 * second_ms, hour_ms = 60 * minute_ms,
                   day_ms = 24 * hour_ms;

// Removes the leading digits. The limit keeps any product with a unit within 64 bits.
std::optional<uint64_t> take_number(std::string_view& text) {
  constexpr uint64_t number_max = 500'000'000;
  const size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
  if (digits == 0) return std::nullopt;
  const uint64_t number = to_number<uint64_t>(text.substr(0, digits)).value_or(number_max);
  text.remove_prefix(digits);
  return std::min(number, number_max);
}

// `text` is an ISO 8601 duration in lower case, without its "p".
std::optional<uint64_t> parse_iso_duration(std::string_view text) {
  constexpr uint64_t total_max = 10'000 * day_ms;
  uint64_t total = 0;
  for (bool in_time = false; !text.empty(); text.remove_prefix(1)) {
    if (text.front() == 't') {
      in_time = true;
      continue;
    }
    const auto number = take_number(text);
    const size_t unit = text.empty() ? std::string_view::npos : std::string_view("ywdhms").find(text.front());
    if (!number || unit == std::string_view::npos) return std::nullopt;
    const std::array units{365 * day_ms, 7 * day_ms, day_ms, hour_ms, in_time ? minute_ms : 30 * day_ms,
                           second_ms};
    total = std::min(total_max, total + *number * units.at(unit));
  }
  return total;
}

}  // namespace

const std::string& value_of(const Values& values, std::string_view name) {
  static const std::string missing;
  const auto found = values.find(name);
  return found == values.end() ? missing : found->second;
}

int parse_score(std::string_view text) {
  const int sign = text.starts_with('-') ? -1 : 1;
  if (text.starts_with('-') || text.starts_with('+')) text.remove_prefix(1);
  if (same_letters(text, "INFINITY")) return sign * infinity;
  return sign * static_cast<int>(std::min<uint64_t>(take_number(text).value_or(0), infinity));
}

int add_scores(int a, int b) {
  if (a <= -infinity || b <= -infinity) return -infinity;
  if (a >= infinity || b >= infinity) return infinity;
  return std::clamp(a + b, -infinity, infinity);
}

std::optional<uint64_t> parse_time_ms(std::string_view text) {
  const std::string lower = to_lower_ascii(trim(text));
  std::string_view rest = lower;
  if (rest.starts_with('p')) return parse_iso_duration(rest.substr(1));
  const auto number = take_number(rest);
  if (!number) return std::nullopt;
  if (rest.starts_with('.')) {  // Pacemaker ignores a fraction.
    rest.remove_prefix(1);
    take_number(rest);
  }
  const std::string unit = trim(rest);
  if (unit.empty() || unit.starts_with('s')) return *number * second_ms;
  if (unit.starts_with("ms")) return *number;
  if (unit.starts_with("us")) return *number / 1000;
  if (unit.starts_with('m')) return *number * minute_ms;
  if (unit.starts_with('h')) return *number * hour_ms;
  return std::nullopt;
}

bool parse_boolean(std::string_view text, bool otherwise) {
  for (const std::string_view word : {"true", "on", "yes", "y", "1"})
    if (same_letters(text, word)) return true;
  for (const std::string_view word : {"false", "off", "no", "n", "0"})
    if (same_letters(text, word)) return false;
  return otherwise;
}

bool is_omitted_secret(std::string_view value) {
  return value == "lrm://" ||
         (value.starts_with("****") && value.find_first_not_of('*') == std::string_view::npos);
}

std::vector<std::string> split_words(std::string_view text, std::string_view separators) {
  std::vector<std::string> words;
  for (size_t begin = text.find_first_not_of(separators); begin != std::string_view::npos;) {
    const size_t end = text.find_first_of(separators, begin);
    words.emplace_back(text.substr(begin, end - begin));
    begin = text.find_first_not_of(separators, end);
  }
  return words;
}

}  // namespace holdfast::pacemaker
