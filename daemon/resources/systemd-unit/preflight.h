// Could this node start the unit, and would it be the same as on its owner?
#pragma once

#include <string>

#include "base/process/process.h"
#include "sdk/context.h"

namespace holdfast {

// What the owner publishes for it: units::fingerprint().
inline constexpr const char* unit_files = "UnitFiles";
inline constexpr const char* config_files = "ConfigChecksums";

Result<std::string> unit_preflight(const sdk::Context& context);

// Fails unless DataDirectoryCommand is empty or prints a directory on a file system of the group.
Status check_data_directory(const sdk::Context& context, const GoOn& go_on);

}  // namespace holdfast
