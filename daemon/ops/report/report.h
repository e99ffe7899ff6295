// `holdfast report`: one .tar.gz with what explains a problem, of this node or of all.
#pragma once

#include <string>
#include <vector>

#include "ops/session/context.h"

namespace holdfast::ops {

struct CollectOptions {
  std::string output;  // empty: holdfast-report-NODE-TIME.tar.gz here
  std::string around;  // id of a failover
  bool all_nodes = false;
  std::vector<std::string> ssh;  // options as in ssh_config(5), to the other nodes
};
int collect_report(Context&, const CollectOptions&);

}  // namespace holdfast::ops
