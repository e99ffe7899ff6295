// SELinux labels of files. These functions need neither libselinux nor a loaded policy.
#pragma once

#include <string>

#include "base/error.h"

namespace holdfast {

// Gives the open file `to` the label of the file at `path`, which it is about to replace. Does nothing if
// that file has no label.
Status copy_selinux_label(const std::string& path, int to);
// True if the file has no label, or the label that SELinux shows for such files. Blocks if its file system
// hangs. Does not allocate, so it can run in a helper process.
bool lacks_selinux_label(const char* path);

}  // namespace holdfast
