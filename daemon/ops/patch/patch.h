// Implements `holdfast cluster patch`.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "ops/session/context.h"

namespace holdfast::ops {

struct PatchOptions {
  std::vector<std::string> command, ssh;  // ssh options have the form "User=root".
  uint32_t limit_s = 1800;                // The timeout of each step on a node.
  bool reboot = false, no_reboot = false, dry_run = false;
  bool force = false;  // Also patch a node that the quorum or a service needs.
  bool no_hold = false;
  bool resume = false, skip = false, forget = false;  // These apply to a stopped run.
};
int cluster_patch(Context&, const PatchOptions&);

}  // namespace holdfast::ops
