// Counts in messages.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast {

// Returns "1 group" or "2 groups". The plural of `noun` must be regular.
inline std::string counted(uint64_t count, std::string_view noun) {
  return std::to_string(count).append(" ").append(noun).append(count == 1 ? "" : "s");
}

}  // namespace holdfast
