// Reading a whole file.
#pragma once

#include <string>

#include "base/error.h"

namespace holdfast {

// Blocks as long as the disk does. Errors name the path: not_found, permission, io.
Result<std::string> read_file(const std::string& path);

}  // namespace holdfast
