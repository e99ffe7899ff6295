// What must be true before a file system is mounted, and what mount(8) leaves to others afterwards.
#pragma once

#include <functional>
#include <string>

#include "base/error.h"
#include "base/process/process.h"
#include "fs-hooks/mounts/mounts.h"
#include "iscsi/block/partitions.h"

namespace holdfast::files {

// The one partition of a disk that can be mounted.
Result<std::string> choose_partition(const std::string& disk, const disk::Partitions& partitions);

// Nobody has the device mounted, in any mount namespace, and nothing is mounted on the mount point.
Status refuse_when_mounted(dev_t device, const std::string& node, const std::string& mount_point);
// Fails if a file system is mounted below `mount_point`.
Status refuse_to_hide_mounts(const std::string& mount_point);
// Creates the missing directories of the path with mode 0755, regardless of the umask.
Status create_mount_point(const std::string& mount_point);

// The type to mount with: what the super block says, which must be what was asked for ("auto" = either).
Result<std::string> decide_type(const std::string& node, const std::string& wanted);

// Replays the journal, and where that leaves an error checks and repairs what is safe to repair (e2fsck -p).
// What is sound is not checked, though it may be time for that by its own count of mounts or days: such a
// check takes as long as the disk is large. xfs replays its log when it is mounted. corrupt = a person has to
// repair it; the message says with what.
Status check_file_system(const std::string& node, const std::string& type, Duration limit,
                         const KeepWaiting& keep_waiting);

// What a person does about a damaged one. The name of its device here and now is no part of that: once the
// group has left this node, another disk may have it.
std::string repair_advice(const std::string& type);

// ext4 with "usrquota" and the like counts, but refuses nothing before quotaon(8) was there. The text says
// why quotas are off; empty: they are on, or nobody wants any.
std::string turn_on_quotas(const std::string& type, const std::string& options,
                           const std::string& mount_point, Duration limit);

}  // namespace holdfast::files
