// Parses a JSON or TOML file into values that know their line, so that errors can point at them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"

namespace holdfast::ops {

struct DocumentValue {
  // A `number` is a whole number that is not negative. `other` covers the remaining numbers, null and dates.
  enum class Kind : uint8_t { table, list, text, number, boolean, other };

  Kind kind = Kind::other;
  size_t line = 0;
  std::string name;  // within its table
  std::string text;  // the content of a string, or the spelling of another single value
  std::vector<DocumentValue> children;

  // Returns the member of a table, or null. Takes linear time.
  const DocumentValue* find(std::string_view member) const;
  // Returns the value for an error message, such as -1, "text" or "a list".
  std::string found() const;
};

// Both enforce the limits of base/text/nesting.h, and refuse a name that appears twice in a table.
Result<DocumentValue> parse_json_document(std::string_view text, const std::string& file);
// Accepts JSON or TOML.
Result<DocumentValue> parse_document(std::string_view text, const std::string& file);

}  // namespace holdfast::ops
