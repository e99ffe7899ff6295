// Reads text files in the encodings that editors, Windows tools and spreadsheets produce.
#pragma once

#include <string>

#include "base/error.h"

namespace holdfast {

// Converts UTF-8 or UTF-16 to UTF-8 without a byte order mark. For other encodings, the error gives the first
// invalid line.
Result<std::string> text_of(std::string bytes, const std::string& file);

// Returns the JSON syntax error, with its line.
Error json_trouble(const std::string& text, const std::string& file);
// Returns the error of the TOML parser with a hint about common mistakes.
Error toml_trouble(const std::string& text, const std::string& file, size_t line, const std::string& said);

}  // namespace holdfast
