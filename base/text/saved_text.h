// Decodes text in the forms that editors, Windows tools and spreadsheets produce.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"

namespace holdfast {

// Converts UTF-8 or UTF-16 to UTF-8 without a byte order mark, and ends each line with '\n' alone. For other
// encodings and for binary data, the error gives the first invalid line.
Result<std::string> text_of(std::string bytes, const std::string& file);

struct TextLine {
  size_t number = 0;  // starts at 1
  std::string text;
};
// Returns the lines that contain more than white space, unchanged.
std::vector<TextLine> nonblank_lines(std::string_view text);

// Returns the invalid_argument error "FILE:LINE: PROBLEM".
Error error_at(const std::string& file, size_t line, const std::string& problem, std::string hint = {});
// Returns the beginning of a value, short enough for an error message.
std::string excerpt(std::string_view value);

}  // namespace holdfast
