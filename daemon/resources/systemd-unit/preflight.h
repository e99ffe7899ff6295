// Checks whether this node could start the unit, with the same files as its owner.
#pragma once

#include <string>

#include "base/process/process.h"
#include "resources/common/systemd/unit.h"
#include "sdk/context.h"

namespace holdfast {

// Fails if the unit cannot be loaded, or would start at boot.
Status check_startable(const units::Unit& unit, Duration limit);
// Returns the fingerprint of a service and its timer. `timer` may be empty.
Result<std::string> unit_fingerprint(const std::string& service, const std::string& timer, Duration limit);
// Returns "NAME VERSION" of the package that has the unit's file, or an empty string.
Result<std::string> package_of_unit(const std::string& unit, Duration limit);

// Returns the findings in the form of a preflight's answer.
Result<std::string> unit_preflight(const sdk::Context& context);

// Fails unless DataDirectoryCommand is empty or prints a directory on a file system of the group.
Status check_data_directory(const sdk::Context& context, const KeepWaiting& keep_waiting);

}  // namespace holdfast
