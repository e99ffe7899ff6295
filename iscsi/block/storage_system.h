// Identifies the storage system that serves a disk.
#pragma once

#include <set>
#include <string>

#include "iscsi/block/disk.h"

namespace holdfast::disk {

// Returns names such as "iSCSI portal 192.0.2.9". Two disks with a common name are in one storage system.
// The converse is not certain, because a system can have several portals and targets. `sys` is /sys, or a
// copy in tests.
std::set<std::string> storage_system_names(const Device& disk, const std::string& sys = "/sys");

}  // namespace holdfast::disk
