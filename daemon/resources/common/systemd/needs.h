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

// Returns "CHECKSUM:PATH ..." for the unit file, drop-ins and environment files. The result is public, so it
// only names a file with restricted access.
Result<std::string> fingerprint(const std::string& name, Duration limit);
// The same for up to 200 files and directories. Files that only some users can read get a short checksum.
Result<std::string> fingerprint_of_files(std::vector<std::string> paths);
// Describes how two fingerprints differ, or returns an empty string. Ignores the file `except`, and the copies
// that editors and package managers leave behind.
std::string difference(const std::string& owners, const std::string& here, const std::string& except = {});

}  // namespace holdfast::units
