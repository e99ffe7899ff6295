// The agent IPsrcaddr makes a node's own routes use one address as their source. The kernel deletes these
// routes with the address, and an isolated node can remove a virtual IP before the agent has stopped.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "model/database/tree.h"

namespace holdfast::core {

struct LostRoutes {
  std::string problem, hint;
};

// Checks whether a resource with this type and these parameters would form such a pair with another resource.
std::optional<LostRoutes> lost_routes(const Tree& tree, const std::string& name, const std::string& type,
                                      const Tree::Key& parameters);

// Returns one warning for each pair of the agent and a virtual IP.
std::vector<std::string> lost_routes_warnings(const Tree& tree);

}  // namespace holdfast::core
