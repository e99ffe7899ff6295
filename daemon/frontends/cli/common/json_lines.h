// Parses JSON and records the line of each value for error messages.
#pragma once

#include <map>
#include <string>

#include "base/error.h"
#include "frontends/cli/common/cli.h"
#include "ops/session/output.h"

namespace holdfast::cli {

// The key is a path such as "groups.web.PreferredOwners".
using Lines = std::map<std::string, size_t>;

// Fails if an object repeats a key.
// Discarded when it is no JSON. `Kind`: Json, or nlohmann::json, which finds one key of many faster.
template <typename Kind>
Result<Kind> parse_json(const std::string& text, const std::string& file, Lines* lines);

}  // namespace holdfast::cli
