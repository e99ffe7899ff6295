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
  std::vector<std::string> parts;                            // The files in the directory of that node.
  std::vector<std::pair<std::string, std::string>> missing;  // and why
};

// Writes to `folder`/NODE. With ssh, the node creates its own full report. Otherwise the report has its
// status and its replicated journal entries. `around` is an optional failover id.
NodeReport collect_from_node(const Context& context, const Remote& remote, const std::string& node,
                             const std::string& folder, const std::string& around);

}  // namespace holdfast::ops
