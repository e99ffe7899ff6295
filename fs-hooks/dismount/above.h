// What lies on a file system besides processes, and has to end before it: loop devices over its files, swap
// files, overlays, exports of the kernel's NFS server. Found by device, never by path alone.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

namespace holdfast::fs {

struct Above {
  enum class Kind { loop, swap, overlay, exported };
  Kind kind = Kind::loop;
  std::string name;    // "/dev/loop0", the swap file, the overlay's mount point, the exported directory
  dev_t device = 0;    // loop, overlay: of the file system that may be on it
  std::string client;  // exported: to whom
  std::string text() const;
};

std::vector<Above> find_above(dev_t device);

}  // namespace holdfast::fs
