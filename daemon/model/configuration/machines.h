// Fits an earlier configuration to the present nodes, for a restore, a rollback and an undo.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "model/configuration/configuration.h"

namespace holdfast::core {

// Maps old node names to new names. An empty new name removes the node.
using NodeNames = std::map<std::string, std::string>;

// Changes `wanted`, which dates from the nodes of `then`, and returns warnings.
// - It renames nodes by `names`. If `then` is the same cluster, it also removes the evicted nodes.
// - A resource that loses all its possible owners keeps its present list, or is created with a hold.
// - The fence settings describe machines, so they stay if the cluster has a machine that `then` lacks.
std::vector<std::string> fit_to_machines(Configuration* wanted, const Tree& then, const Tree& present,
                                         const NodeNames& names = {});

}  // namespace holdfast::core
