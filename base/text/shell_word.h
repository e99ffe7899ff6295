// Text from outside in a command that a shell reads, or that people are told to type.
#pragma once

#include <string>
#include <string_view>

namespace holdfast {

// One word of a shell, whatever it holds; in quotes unless it needs none.
std::string shell_word(std::string_view text);

}  // namespace holdfast
