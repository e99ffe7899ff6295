// fill_status: what the database and the view say about the cluster, as clients see it: states as classic
// numbers and text, properties with their defaults, and warnings for what an administrator should look at.
//
// Facts that only a running service knows (phase, networks, counters, the quorum device, lease) are the
// caller's.
#pragma once

#include "base/ids.h"
#include "model/database/tree.h"
#include "proto/api.pb.h"

namespace holdfast::core {

// Fills names, maintenance, functional level, nodes, groups, resources, cluster properties; appends warnings.
// `properties`: also those of groups and resources, with their defaults.
void fill_status(const Tree& tree, NodeSet members, NodeId self, NodeId quorum_owner, bool properties,
                 api::Status* status);

// Adds those facts: of nodes by their ids, of resources by their names.
void add_present(api::Status present, api::Status* status);

}  // namespace holdfast::core
