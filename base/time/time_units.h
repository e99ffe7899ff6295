// Times as people write them: "30s", "5m", "2 h".
#pragma once

#include <cstdint>
#include <string_view>

namespace holdfast {

// Of ms, s, m, min, h and d, however they are written; 0: it is no unit of time.
uint64_t milliseconds_of_unit(std::string_view unit);
// In `unit`, if that is a whole number. False: `text` is no time with a unit of its own.
bool read_time(std::string_view text, std::string_view unit, uint64_t* out);

}  // namespace holdfast
