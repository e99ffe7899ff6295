// Limits the structure of JSON and TOML text. Parsers need stack for each level and memory for each entry.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/error.h"

namespace holdfast {

constexpr size_t nesting_levels_max = 32;
// Tables, values and list items. A full database has about 500,000 values.
constexpr size_t document_entries_max = 1'000'000;

// Call this before a parser sees the text. It allocates nothing, and leaves syntax errors to the parser.
Status check_nesting(std::string_view text, const std::string& file);

}  // namespace holdfast
