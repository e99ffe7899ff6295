// System calls on a mounted file system. A mount point is only a name and can lead to another file system at
// any moment, so each call verifies its object first. Each call runs in a helper process, for at most
// `limit`.
#pragma once

#include "base/process/process.h"
#include "fs-hooks/mounts/mounts.h"

namespace holdfast::fs {

// Unmounts one mount in the namespace of `pid` (0: this process). Succeeds if the mount is already gone.
// Returns `busy` if the mount is in use or hidden by another mount.
Status unmount(pid_t pid, const Mount& mount, int flags, Duration limit,
               const KeepWaiting& keep_waiting = {});
// Unmounts each mount of the device, in every namespace.
Status unmount_all(dev_t device, int flags, Duration limit, const KeepWaiting& keep_waiting = {});
// Detaches the mounts that are stacked on a mount point of the device. Their file systems keep working.
Status uncover(dev_t device, Duration limit);

// Ends an fsfreeze, and writes all dirty data to the device. A file system that is unmounted while frozen
// stays active, and keeps its device in use.
Status thaw_and_flush(dev_t device, Duration limit, const KeepWaiting& keep_waiting);
// Stops an ext4 or XFS file system until it is unmounted. Synced data stays, and each later call gets EIO.
Status shut_down(dev_t device, Duration limit);

}  // namespace holdfast::fs
