// The part of `cluster check` that finds data which still needs an old checkpoint key.
#pragma once

#include "check/cluster/check_node.h"
#include "ops/session/service.h"

namespace holdfast::ops {

// Returns no warning if every key but the first can be removed from checkpoint.key.
std::vector<std::string> key_warnings(client::Client& client, const std::vector<CheckedNode>& nodes);

}  // namespace holdfast::ops
