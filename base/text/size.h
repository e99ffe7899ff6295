// Formats the size of a disk.
#pragma once

#include <cstdint>
#include <string>

namespace holdfast {

// Rounds down to at most five digits, such as "128 MiB".
inline std::string format_size(uint64_t bytes) {
  static constexpr const char* units[] = {"bytes", "KiB", "MiB", "GiB", "TiB", "PiB"};
  size_t unit = 0;
  for (; bytes >= 10240 && unit + 1 < std::size(units); ++unit) bytes /= 1024;
  return std::to_string(bytes) + " " + units[unit];
}

}  // namespace holdfast
