// Chooses the nodes that stay when connectivity is partial (the Pruning stage of a regroup).
#pragma once

#include <array>

#include "base/ids.h"

namespace holdfast::core {

// links[i] (i = node id - 1): the nodes that node i+1 hears. Only links heard in both directions count.
using Links = std::array<NodeSet, nodes_max>;

// Returns the largest fully connected subset of `candidates`. Ties prefer a set with a node in `reaching`,
// then one with `owner`, then the lowest ids. The search is exact for up to 16 nodes. Beyond its step limit,
// it returns the best fully connected set so far.
NodeSet largest_connected_set(NodeSet candidates, const Links& links, NodeSet reaching, NodeId owner);

// The same among the sets that have a node of `reaching`. Returns an empty set if there is none.
NodeSet largest_reaching_set(NodeSet nodes, const Links& links, NodeSet reaching, NodeId owner);

}  // namespace holdfast::core
