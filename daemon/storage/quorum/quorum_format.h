// Formatting a quorum LUN from the command line, while no service uses it.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "config/node_config.h"
#include "proto/disk.pb.h"

namespace holdfast {

struct FormatOptions {
  bool force = false;  // overwrite the contents of the LUN, and accept a LUN reset that does not arrive
  std::string cluster_id, cluster_name;
  std::string node_name;                    // the first node, id 1
  std::vector<std::string> node_addresses;  // "network=address"
  std::string fingerprint;                  // of its certificate
  uint16_t port = 0;
  std::string time_zone;                                              // POSIX rule; empty: UTC
  std::function<void(const std::string&)> warn = [](const auto&) {};  // about a test that could not run
};

// Writes superblock, first checkpoint and an empty log. foreign: the LUN holds something else (the message
// names it) and `force` is not set; busy: another key holds its reservation; full: it is too small.
Status format_quorum(const NodeConfig& config, const FormatOptions& options);

// Makes the LUN the quorum of this cluster again, with `source` as the database: after the LUN was lost or
// damaged beyond recovery, or to go back to a backup. Every node follows it. No node of the cluster may run
// meanwhile. foreign: the LUN holds something that is not of this cluster, and `force` is not set.
//
// Files that follow resources stay where the LUN still holds them, and come from `source` where it does not.
// Returns the resources whose files are in neither: their versions are forgotten.
// `replica` is the replica of this node, or empty. The new epoch and generations exceed its counters.
// `force` also overrides a failed test of the fencing, which is then passed to `warn`.
Result<std::vector<std::string>> rebuild_quorum(const NodeConfig& config, const disk::Backup& source,
                                                const disk::Checkpoint& replica, bool force,
                                                const std::function<void(const std::string&)>& warn);

}  // namespace holdfast
