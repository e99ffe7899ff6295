// Finds a mistyped unit, interface or subnet in `resource set`, before a restart stops the service for it.
#pragma once

#include "holdfast/client.h"
#include "ops/session/context.h"

namespace holdfast::cli {

// Only warns, because this machine may not be a possible owner, or may get the unit later.
void warn_of_absent_names(ops::Context& context, const api::Command& command);

}  // namespace holdfast::cli
