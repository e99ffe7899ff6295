// `holdfast cluster patch`: every node, one after the other.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "ops/session/context.h"

namespace holdfast::ops {

struct PatchOptions {
  std::vector<std::string> command, ssh;  // options as in ssh_config(5): "User=root"
  uint32_t limit_s = 1800;                // for each step on each node
  bool reboot = false, no_reboot = false, dry_run = false;
  bool resume = false, skip = false, forget = false;  // of one that was begun
};
int cluster_patch(Context&, const PatchOptions&);

}  // namespace holdfast::ops
