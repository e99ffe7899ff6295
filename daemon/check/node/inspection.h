// What a node is to look at when somebody wants to know whether all of it is well: the disks that it may get,
// the quorum, and the way to each other node.
#pragma once

#include <optional>
#include <string>

#include "base/time/time.h"
#include "config/node_config.h"
#include "model/database/tree.h"
#include "proto/api.pb.h"
#include "proto/monitor.pb.h"

namespace holdfast {

// How this node calls itself to the target of a data disk that is given as an iscsi:// URL, as its resource
// does; `given`: what that says about it.
std::string disk_initiator(const NodeConfig& config, const std::string& given);
// Nothing: the quorum is a file of this node.
std::optional<monitor::Look::Disk> quorum_disk(const core::Tree& tree, const NodeConfig& config);

monitor::Look what_to_look_at(const core::Tree& tree, const NodeConfig& config);

// Blocks for at most `limit`. What was not looked at in that time is not there.
api::Foresight look_closely(const core::Tree& tree, const NodeConfig& config, Duration limit);

}  // namespace holdfast
