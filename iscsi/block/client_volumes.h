// Volumes that an iSCSI initiator has created on a disk that the cluster serves. A node must not keep them
// active.
#pragma once
#include <string>
#include <vector>
#include "iscsi/block/disk.h"

namespace holdfast::disk {

// `holdfast setup` lists the identities of the cluster's disks here, before it attaches them to a new node.
inline constexpr const char* announced_disks_file = "/run/holdfast-announced-disks";

// True if all of the block device `name`, such as "sdb1" or "dm-3", is on the disk with this identity.
bool is_entirely_on(const std::string& name, const std::string& identity);

// Returns the kernel names of the active volumes, arrays and partition maps on the disk, topmost first. Fails
// if any of them is in use or extends to another disk.
Result<std::vector<std::string>> find_client_volumes(const Device& disk);

// Deactivates them without writing to the disk, which is then read-only.
Status deactivate_client_volumes(const Device& disk, Duration timeout);

}  // namespace holdfast::disk
