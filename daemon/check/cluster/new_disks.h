// Checks that every node could stop the writes of a failed node to the disks that a command adds.
#pragma once

#include <vector>

#include "holdfast/client.h"
#include "ops/session/context.h"

namespace holdfast::ops {

// Fails if a data disk or witness in the commands cannot fail over safely, unless the cluster already has it.
// Skips the nodes that do not answer or run an earlier release, because the status warns of them later.
Status refuse_unsafe_disks(const Context& context, const std::vector<api::Command>& commands);

// Prints a warning for each disk that refuse_unsafe_disks() would refuse.
void warn_of_unsafe_disks(Context& context, const std::vector<api::Command>& commands);

// Warns with `force`, and refuses without it.
Status accept_new_disks(Context& context, const std::vector<api::Command>& commands, bool force);

}  // namespace holdfast::ops
