// The parameters of an agent, as they are set and as it gets them.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "meta_data.h"

namespace holdfast::ocf {

struct ParameterEntry {
  std::string name;  // empty if the item is not NAME=VALUE
  std::string value;
  std::vector<size_t> items;  // positions in the list; a value with commas can span several items
};
// Returns the entries of the property Parameters in their order, without validating them.
std::vector<ParameterEntry> split_parameters(const std::vector<std::string>& list, const MetaData& meta);

// From the list "NAME=VALUE". An item without '=' belongs to the value before it, which had a comma there. So
// does one whose name the agent does not know, behind a value that ends with a backslash or whose quote is
// still open. Undeclared parameters are passed on. invalid_argument: a required parameter is missing, or a
// name is a misspelling of a declared parameter that is not set.
Result<std::map<std::string, std::string>> read_parameters(const std::vector<std::string>& list,
                                                           const MetaData& meta);

// Names the parameters that neither the agent nor its shell library declares. Empty if there are none.
std::string undeclared_warning(const std::map<std::string, std::string>& parameters, const MetaData& meta);

}  // namespace holdfast::ocf
