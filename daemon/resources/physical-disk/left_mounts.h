// What mounted a disk of the cluster behind its back: a line that was left in /etc/fstab, or somebody who
// looked.
#pragma once

#include "base/error.h"
#include "iscsi/block/disk.h"
#include "sdk/host.h"

namespace holdfast::disk {

// Unmounts it, and says so. The disk was read-only for this node, so nothing is lost. busy: programs use it,
// or it is mounted for writing.
Status end_left_mounts(const Device& device, const sdk::Host& host, Duration limit);

}  // namespace holdfast::disk
