#include "base/time/time_units.h"
#include "base/strings.h"

#include <charconv>

namespace holdfast {
namespace {

struct TimeUnit {
  std::string_view name;
  uint64_t ms;
};
constexpr TimeUnit time_units[] = {{"ms", 1},       {"s", 1000},      {"m", 60'000},
                                   {"min", 60'000}, {"h", 3'600'000}, {"d", 86'400'000}};

}  // namespace

uint64_t milliseconds_of_unit(std::string_view unit) {
  for (const auto& known : time_units)
    if (same_letters(known.name, unit)) return known.ms;
  return 0;
}

bool read_time(std::string_view text, std::string_view unit, uint64_t* out) {
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  std::string_view given_unit = text.substr(static_cast<size_t>(end - text.data()));
  if (given_unit.starts_with(' ')) given_unit.remove_prefix(1);
  const uint64_t given = milliseconds_of_unit(given_unit), own = milliseconds_of_unit(unit);
  if (error != std::errc() || given == 0 || own == 0 || number > UINT64_MAX / given) return false;
  *out = number * given / own;
  return number * given % own == 0;
}

}  // namespace holdfast
