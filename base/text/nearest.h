// Suggests corrections for misspelled names in error messages.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace holdfast {

// Returns the edit distance, ignoring case.
size_t letters_between(std::string_view a, std::string_view b);
// Returns the known word that is most similar to `word`, or an empty string if none is close.
std::string nearest_word(std::string_view word, const std::vector<std::string>& known);

}  // namespace holdfast
