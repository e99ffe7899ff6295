// What keeps others from the cluster's disks between the boot of this node and the first time that one of
// them is online here: it is read-only until then.
#pragma once

#include <string>

#include "config/node_config.h"

namespace holdfast {

// Makes every disk read-only that a resource of the cluster uses, as far as this node's copy of the database
// knows, unless somebody uses it here. Before a life begins: nothing of the cluster is online here.
void guard_disks(const NodeConfig& config);
// The same for a disk that has just appeared as `path`, at any time: only this path, which nobody can use
// yet. If it is one more path to a disk that is online here it is registered instead: dm-multipath writes by
// it at once.
void guard_new_disk(const NodeConfig& config, const std::string& path);

// True if the block device with this kernel name is on a disk that an iscsi-target serves whole, or on a half
// of a mirror. Until the node knows the resources, every announced disk counts.
bool is_on_served_disk(const Result<NodeConfig>& config, const std::string& device);

}  // namespace holdfast
