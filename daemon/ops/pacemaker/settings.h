// The properties and names of the objects that the import creates.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "model/properties/property.h"

namespace holdfast::pacemaker {

// The properties of one object. Each setter validates the value with the property table, and returns false
// without a change if `apply` would refuse the value.
class Settings {
 public:
  explicit Settings(core::Scope scope, std::string type = {}) : scope_(scope), type_(std::move(type)) {}

  bool set(std::string_view name, const std::string& text);
  // Ignores an empty list.
  bool set_list(std::string_view name, const std::vector<std::string>& items);
  bool set_number(std::string_view name, uint64_t number) { return set(name, std::to_string(number)); }
  // Writes the time with its unit, and limits it to the range of the property. Returns the stored time.
  uint64_t set_time(std::string_view name, uint64_t ms);

  const std::string& type() const { return type_; }
  bool has(std::string_view name) const;
  // Returns the names of the properties that contain a gap mark.
  std::vector<std::string> gaps() const;
  // Returns one line of TOML for each property, in the order in which they were first set.
  std::string toml() const;

 private:
  bool store(std::string_view name, const core::PropertyInput& input);

  core::Scope scope_;
  std::string type_;
  std::vector<std::pair<std::string, std::string>> values_;  // in TOML notation
};

// Gives out valid object names that differ by more than upper and lower case.
class NamePool {
 public:
  std::string take(const std::string& wanted);

 private:
  std::set<std::string> taken_;
  std::map<std::string, size_t> last_suffix_;
};

}  // namespace holdfast::pacemaker
