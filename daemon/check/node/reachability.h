// Which disks and networks of the cluster's resources this node can use now, for placement.
#pragma once

#include <vector>

#include "model/database/tree.h"
#include "model/state/readiness.h"

namespace holdfast {

// Of the resources whose disk or network is missing here, sorted. Reads the kernel's tables, no disk.
// An empty `group` selects all groups.
std::vector<core::ReadinessProblem> out_of_reach(const core::Tree& tree, const std::string& group = {});
// Returns the interface of each of these ip-address resources, or an empty name if this node has none.
std::vector<std::string> interfaces_of(const core::Tree& tree, const std::vector<std::string>& resources);
// Addresses of the group that are offline, and that some machine answers for. Asks the network.
std::vector<core::ReadinessProblem> addresses_in_use(const core::Tree& tree, const std::string& group);

}  // namespace holdfast
