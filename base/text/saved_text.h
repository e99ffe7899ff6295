// Text files as people save them: with editors, on Windows, out of spreadsheets.
#pragma once

#include <string>

#include "base/error.h"

namespace holdfast {

// Their text as UTF-8, without a byte order mark. UTF-16 is recognised; of anything else the error names the
// line.
Result<std::string> text_of(std::string bytes, const std::string& file);

// Returns the JSON syntax error, with its line.
Error json_trouble(const std::string& text, const std::string& file);
// Returns the error of the TOML parser with a hint about common mistakes.
Error toml_trouble(const std::string& text, const std::string& file, size_t line, const std::string& said);

}  // namespace holdfast
