// Reading a whole file.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "base/error.h"

namespace holdfast {

// Blocks without a timeout. Errors include the path: not_found, permission, io.
Result<std::string> read_file(const std::string& path);

// These are for /proc and /sys, where a file can vanish at any moment. They return nothing after an error.
std::vector<std::string> read_lines(const std::string& path);
std::vector<std::filesystem::path> entries_of(const std::filesystem::path& directory);
std::vector<std::string> names_in(const std::string& directory);  // sorted

}  // namespace holdfast
