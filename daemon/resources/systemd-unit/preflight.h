// Could this node start the unit, and would it be the same as on its owner?
#pragma once

#include <string>

#include "sdk/context.h"

namespace holdfast {

// What the owner publishes for it: units::fingerprint().
inline constexpr const char* unit_files = "UnitFiles";

Result<std::string> unit_preflight(const sdk::Context& context);

}  // namespace holdfast
