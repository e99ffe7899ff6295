// Checks that every node could stop the writes of a failed node to the disks that a command adds.
#pragma once

#include <string>
#include <vector>

#include "holdfast/client.h"
#include "ops/session/context.h"

namespace holdfast::ops {

// Fails if a data disk or witness in the commands cannot fail over safely, unless the cluster already has it.
// Returns a warning for each running node that it cannot ask. A node of an earlier release reports no fault.
Result<std::vector<std::string>> refuse_unsafe_disks(const Context& context,
                                                     const std::vector<api::Command>& commands);

// Prints a warning for each disk that refuse_unsafe_disks() would refuse, and its other warnings.
void warn_of_unsafe_disks(Context& context, const std::vector<api::Command>& commands);

// Warns with `force`, and refuses without it.
Status accept_new_disks(Context& context, const std::vector<api::Command>& commands, bool force);

}  // namespace holdfast::ops
