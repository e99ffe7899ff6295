// Implements `holdfast report`, which archives diagnostic data of one node or of all nodes.
#pragma once

#include <string>
#include <vector>

#include "ops/session/context.h"

namespace holdfast::ops {

struct CollectOptions {
  std::string output;  // Default: holdfast-report-NODE-TIME.tar.gz
  std::string around;  // id of a failover
  bool all_nodes = false;
  std::vector<std::string> ssh;  // Options of ssh_config(5) for the other nodes.
};
int collect_report(Context&, const CollectOptions&);

}  // namespace holdfast::ops
