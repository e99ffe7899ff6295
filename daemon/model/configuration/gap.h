// A generated configuration file marks each value that the user must still supply.
#pragma once

#include <string_view>

namespace holdfast::core {

inline constexpr std::string_view gap_mark = "<FILL IN>";

}  // namespace holdfast::core
