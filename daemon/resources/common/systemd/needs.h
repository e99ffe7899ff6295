// Finds the requirements of a service, and compares its files between nodes.
#pragma once

#include <string>
#include <vector>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast::units {

struct Needs {
  std::vector<std::string> programs, paths;
  std::string unit_file, user, group;
  std::vector<std::string> units;
};
Result<Needs> read_needs(const std::string& name, Duration limit);

// Returns the fingerprint (base/io/fingerprint.h) of the unit file, drop-ins and environment files.
Result<std::string> fingerprint(const std::string& name, Duration limit);

}  // namespace holdfast::units
