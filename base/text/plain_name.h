// The rule for the names of nodes and networks, which holdfast.toml and the cluster database share.
#pragma once

#include <string_view>

#include "base/strings.h"

namespace holdfast {

// True for 1 to 63 letters, digits, '-', '.' and '_' that start with a letter or digit.
inline bool is_plain_name(std::string_view name) {
  constexpr size_t bytes_max = 63;
  return !name.empty() && name.size() <= bytes_max && is_alphanumeric(name.substr(0, 1), "") &&
         is_alphanumeric(name, "-._");
}

}  // namespace holdfast
