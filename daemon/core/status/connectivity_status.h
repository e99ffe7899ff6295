// The connectivity reports of the members, for the status.
#pragma once
#include "base/ids.h"
#include "model/database/tree.h"
#include "proto/api.pb.h"

namespace holdfast::core {

// Adds the problems to the nodes that `status` already has. A fault that several nodes report causes one
// warning.
void fill_connectivity(const Tree& tree, NodeSet members, api::Status* status);

}  // namespace holdfast::core
