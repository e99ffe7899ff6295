// Parses a file of environment variables, such as a .env file or a systemd EnvironmentFile.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"

namespace holdfast {

// Returns "NAME=value" entries. Removes comments, `export` and quotes, and expands no variables. The last
// value of a name wins. Refuses a line that shells, systemd and Docker would read differently. Errors never
// show a value, which may be a password.
Result<std::vector<std::string>> parse_env_file(std::string_view text, const std::string& file);

}  // namespace holdfast
