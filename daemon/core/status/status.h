// Builds the status for clients from the database and the view. The caller adds the runtime facts, such as
// the phase, networks, quorum device and lease.
#pragma once

#include "base/ids.h"
#include "model/database/tree.h"
#include "proto/api.pb.h"

namespace holdfast::core {

// With `properties`, the groups and resources include their properties and defaults.
void fill_status(const Tree& tree, NodeSet members, NodeId self, NodeId quorum_owner, bool properties,
                 api::Status* status);

// Merges the runtime facts, matching nodes by id and resources by name.
void add_present(api::Status present, api::Status* status);

}  // namespace holdfast::core
