// Parses the XML of a CIB, which is untrusted input.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/error.h"

namespace holdfast::pacemaker {

struct Element {
  std::string name;
  size_t line = 0;
  std::vector<std::pair<std::string, std::string>> attributes;
  std::vector<Element> children;

  // Returns an empty string for a missing attribute.
  const std::string& get(std::string_view attribute) const;
  const std::string& id() const { return get("id"); }
  // Returns the first child of this name, or an empty element. Takes linear time.
  const Element& child(std::string_view child_name) const;
};

// Returns the root of a UTF-8 document, without text and without the <status> section. Refuses a document
// type declaration, and with it all entities. docs/reference/input-files.md lists the limits. Errors name
// `file` and a line, and never quote a value.
Result<Element> parse_xml(std::string_view text, const std::string& file);

}  // namespace holdfast::pacemaker
