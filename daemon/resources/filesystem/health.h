// Whether a mounted file system still works. After an error the kernel may leave it mounted, even "rw", and
// answer statvfs().
#pragma once

#include <sys/statvfs.h>
#include <sys/types.h>

#include <cstdint>
#include <string>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast::files {

// The errors that ext4 has found on it in all its life; 0 for other types. `sys` is /sys, or a copy in tests.
uint64_t errors_found(dev_t device, const std::string& sys = "/sys");

// Returns its free space. An error when it answers nothing but errors, or when the mount point leads to
// another device.
Result<struct statvfs> answers(const std::string& mount_point, dev_t device, Duration limit);

// An error when it refuses to be changed. The attributes of its root are written once more for that: a
// question for after an error. One that is frozen for a snapshot does not answer (timeout).
Status takes_changes(const std::string& mount_point, Duration limit);

}  // namespace holdfast::files
