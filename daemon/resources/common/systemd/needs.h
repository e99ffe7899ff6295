// What a service needs of the machine that starts it, and whether two machines have the same files for it.
#pragma once

#include <string>
#include <vector>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast::units {

struct Needs {
  std::vector<std::string> programs, paths;
  std::string user, group;
  std::vector<std::string> units;
};
Result<Needs> read_needs(const std::string& name, Duration limit);

// "CHECKSUM:PATH ..." of its unit file, drop-ins and environment files. Everybody may read the result, so a
// file that not everybody may read is only named.
Result<std::string> fingerprint(const std::string& name, Duration limit);
// The same for up to 200 files and directories. Files that only some users can read get a short checksum.
Result<std::string> fingerprint_of_files(std::vector<std::string> paths);
// Of two fingerprints, for people; empty: none.
std::string difference(const std::string& owners, const std::string& here);

}  // namespace holdfast::units
