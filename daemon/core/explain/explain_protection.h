// Adds to an explanation whether the service would survive the loss of a node. The drill shows this part.
#pragma once

#include <string>

#include "core/failover/takeover/takeovers.h"
#include "proto/api.pb.h"

namespace holdfast::core {

// `out` must have its nodes already. For a group that does not run, only each node's own problem is added.
void explain_protection(Takeovers& takeovers, const std::string& group, api::Explanation* out);

}  // namespace holdfast::core
