// Proves that this node has no pending write for a disk: invariant D1 of
// docs/internals/protocols/reservations.md.
#pragma once

#include "iscsi/block/disk.h"

namespace holdfast::disk {

// Completes or fails the writes that this node has issued to the disk, and disconnects its old write gates.
// Succeeds only if no write is left. After an error, which names the cause, the caller may try again.
// Call it only while the disk is not online on this node. `limit` applies to each system call that can hang.
// It reads only the kernel's state, so it also works after a crash or an upgrade.
Status drain_writes(const Device& device, Duration limit);

}  // namespace holdfast::disk
