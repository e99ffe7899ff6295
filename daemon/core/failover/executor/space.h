// The free space of a file system. It changes all the time, so it never enters the database.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/strings.h"

namespace holdfast::core {

// From this level on, the members send each other the free space, and store the notes of readiness checks.
inline constexpr uint64_t level_of_measurements = 6;

struct Space {
  uint64_t size_bytes = 0, free_bytes = 0, inodes = 0, free_inodes = 0;
  uint64_t check_request = 0;  // the newest request that this measurement answers
};

// Parses the published value Space (base/published_names.h).
inline std::optional<Space> parse_space(const std::string& text) {
  const auto words = split(text, ' ');
  if (words.size() != 5) return std::nullopt;
  const auto number = [&](size_t i) { return to_number<uint64_t>(words[i]).value_or(0); };
  return Space{number(0), number(1), number(2), number(3), number(4)};
}

}  // namespace holdfast::core
