// Parses durations such as "30s", "5m" and "2 h".
#pragma once

#include <cstdint>
#include <string_view>

namespace holdfast {

// Accepts ms, s, m, min, h and d, ignoring case. Returns 0 for other units.
uint64_t milliseconds_of_unit(std::string_view unit);
// Converts `text` to `unit`. Returns false if `text` has no time unit or the result is not a whole number.
bool read_time(std::string_view text, std::string_view unit, uint64_t* out);

}  // namespace holdfast
