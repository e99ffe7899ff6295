// Reads the database of the package manager. It takes no lock, and so never delays an update. Only dpkg is
// supported: other hosts appear to have no packages. All functions are thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast::packages {

enum class State : uint8_t {
  configured,
  in_script,       // A script runs or has failed, but the version stays: a trigger or a reinstallation.
  being_replaced,  // An update has begun, and the package is not configured yet.
};
struct Package {
  std::string version;
  State state = State::configured;
};
using Packages = std::map<std::string, Package>;    // by name
using Owners = std::map<std::string, std::string>;  // package names, by path

// Returns the wall-clock time of the last change to the database, or zero without a database. It is cheap.
Duration last_change();
// These run a program for up to a few seconds, unless the database is unchanged since an earlier call.
Result<Packages> installed();
// Omits the paths that belong to no package.
Result<Owners> owners_of(const std::vector<std::string>& paths);

}  // namespace holdfast::packages
