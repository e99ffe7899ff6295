// Quotes untrusted text for commands that a shell runs or that a hint shows.
#pragma once

#include <string>
#include <string_view>

namespace holdfast {

// Returns `text` as one shell word, quoted if necessary.
std::string shell_word(std::string_view text);

}  // namespace holdfast
