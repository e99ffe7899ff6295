// Who keeps a file system busy although no descriptor, mapping or directory of any process shows it:
// bound Unix sockets, descriptors under way in a Unix socket, and files registered with io_uring.
#pragma once

#include <sys/types.h>

#include <vector>

#include "fs-hooks/dismount/holders.h"

namespace holdfast::fs {

// Looks into every socket and ring of every process, which is slow: for file systems that stay busy when
// find_holders() knows nobody. Kernels before 6.12 name registered files without their path; whoever has some
// is then named, with `untouchable`, since they may lie elsewhere.
std::vector<Holder> find_hidden_holders(dev_t device);

}  // namespace holdfast::fs
