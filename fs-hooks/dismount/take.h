// Forced close: a process loses the files that it has open on one file system and goes on without them. By
// the kernel module (docs/internals/formats/kernel-module.md), or where there is none from user space
// (inject.h).
#pragma once

#include <sys/types.h>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast::fs {

struct Taken {
  uint32_t descriptors = 0, mappings = 0, directories = 0;
  bool must_end = false;  // the process has a reference that cannot be revoked
};

// busy: the process hangs in the kernel, nothing was changed. timeout: it did not come to rest; it stays
// stopped, and only its end frees the files. unsupported: there is no module, and it cannot be done from user
// space either.
Result<Taken> take_files(pid_t pid, dev_t device, Duration limit);

}  // namespace holdfast::fs
