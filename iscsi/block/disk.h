// The SCSI or NVMe disk with an identity, as this node has it now: /dev/sdX is only where it is today.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast::disk {

struct Device {
  std::string identity;  // "naa.…", "eui.…", "t10.…", "uuid.…"; of an iSCSI URL the URL without its login
  // "/dev/sdX", one for each path to the disk, those that work first; or an iscsi:// URL for each portal.
  // With native multipath, one "/dev/nvmeXnY" stands for all paths.
  std::vector<std::string> paths;
  size_t working = 0;     // how many of them work
  std::string multipath;  // "/dev/dm-2", which dm-multipath made of them; may be empty
  bool kernel() const { return !paths.empty() && paths.front().starts_with("/dev/"); }
  // What is read and written.
  const std::string& node() const { return multipath.empty() ? paths.front() : multipath; }
};

// `identity`: one that disk_name.h leads to, or an iscsi:// URL. `sys` is /sys, or a copy in tests. Errors:
// not_found, and foreign when something else on this node uses the disk.
Result<Device> find_device(const std::string& identity, const std::string& sys = "/sys");
// Like find_device(), but accepts volumes on the disk. Use it for a disk that is online on this node.
Result<Device> find_paths(const std::string& identity, const std::string& sys = "/sys");

// Also counts the paths that NVMe's native multipath hides.
struct PathCount {
  size_t all = 0, working = 0;
};
PathCount count_paths(const Device& device, const std::string& sys = "/sys");

// Identities of the disks that this node can use now. One whose every path is gone or blocked is not among
// them.
std::set<std::string> usable_disks(const std::string& sys = "/sys");

// True when the disk is open exclusively: mounted, or part of something.
bool in_use(const Device& device);

// Programs can neither write to the disk nor mount it for writing while it is read-only. A
// disk that the kernel does not have is no business of it.
Status set_read_only(const Device& device, bool read_only, Duration limit);

}  // namespace holdfast::disk
