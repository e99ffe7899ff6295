// The detailed inspection of a node: its possible disks, the quorum disk, and the links to the other nodes.
#pragma once

#include <string>
#include <vector>

#include "base/time/time.h"
#include "config/node_config.h"
#include "model/database/tree.h"
#include "proto/api.pb.h"
#include "proto/monitor.pb.h"

namespace holdfast {

// Returns the initiator name for a data disk with an iscsi:// URL. `given` is the resource's own setting.
std::string disk_initiator(const NodeConfig& config, const std::string& given);
// Returns the LUNs of the quorum. With several witnesses, `resource` is the device, which contains a slash.
std::vector<monitor::Look::Disk> quorum_luns(const core::Tree& tree, const NodeConfig& config);

monitor::Look what_to_look_at(const core::Tree& tree, const NodeConfig& config);

// Blocks for at most `limit`. The result omits unfinished checks.
api::NodePreflight look_closely(const core::Tree& tree, const NodeConfig& config, Duration limit);
// Returns the warnings about the iSCSI targets of the quorum and of `group`, or of all groups if `group` is
// empty. Blocks for at most `limit`.
std::vector<std::string> target_warnings(const core::Tree& tree, const NodeConfig& config,
                                         const std::string& group, Duration limit);

}  // namespace holdfast
