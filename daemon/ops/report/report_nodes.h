// The parts of a report about other nodes.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "ops/session/context.h"
#include "ops/session/remote.h"

namespace holdfast::ops {

struct NodeReport {
  std::string node;
  std::vector<std::string> parts;                            // files in the folder of that node
  std::vector<std::pair<std::string, std::string>> missing;  // and why
};

// Into `folder`/NODE. By ssh the node makes the report that 'holdfast report' makes there; without it there
// is what its service tells over the cluster's own channel, and what it wrote into this node's journal.
// `around`: id of a failover, may be empty.
NodeReport collect_from_node(const Context& context, const Remote& remote, const std::string& node,
                             const std::string& folder, const std::string& around);

}  // namespace holdfast::ops
