// The nodes on which a group has failed. Such a node protects nothing, although placement may choose it.
#pragma once

#include <string>

#include "model/database/tree.h"

namespace holdfast::core {

// Returns the nodes against which a failure of the group still counts.
NodeSet nodes_with_failures(const Tree& tree, const std::string& group, uint64_t wall_ms);

}  // namespace holdfast::core
