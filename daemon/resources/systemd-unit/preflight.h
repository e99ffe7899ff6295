// Checks whether this node could start the unit, with the same files as its owner.
#pragma once

#include <string>

#include "base/process/process.h"
#include "sdk/context.h"

namespace holdfast {

// The owner publishes units::fingerprint() under this name.
inline constexpr const char* unit_files = "UnitFiles";
inline constexpr const char* config_files = "ConfigChecksums";

Result<std::string> unit_preflight(const sdk::Context& context);

// Fails unless DataDirectoryCommand is empty or prints a directory on a file system of the group.
Status check_data_directory(const sdk::Context& context, const KeepWaiting& keep_waiting);

}  // namespace holdfast
