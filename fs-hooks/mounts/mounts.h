// What is mounted, in this mount namespace and in others. Mounts are told apart by device, never by path.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <vector>

#include "base/error.h"

namespace holdfast::fs {

struct Mount {
  uint64_t id = 0;
  uint64_t parent = 0;  // id of the mount that contains the mount point
  dev_t device = 0;
  std::string mount_point;
  std::string root;  // which part of the file system; "/" unless it is a bind mount
  std::string type;
  std::string source;
  std::string options;     // of the file system: "rw,lowerdir=/a:/b,…"
  bool read_only = false;  // the file system itself, as after errors=remount-ro, not only this mount
};

// /proc writes blanks and backslashes as \\ooo.
std::string unescape(const std::string& text);
std::vector<Mount> parse_mountinfo(const std::string& text);
// The mounts that a process sees; 0 = this one. Empty when the process is gone.
std::vector<Mount> read_mounts(pid_t pid = 0);

// The path as the kernel writes it in its list of mounts: without links, "//", "/./" and a slash at the end.
// People and fstab may write it otherwise; what is compared with a mount point goes through here. What does
// not exist yet keeps its name. A file system that is mounted there is not asked, since it may hang.
std::string real_path(const std::string& path);

// A mount in another mount namespace, with a process that lives there.
struct ForeignMount {
  pid_t pid = 0;
  Mount mount;
};
std::vector<ForeignMount> read_foreign_mounts();
std::vector<ForeignMount> find_foreign_mounts(dev_t device);

// "8:16".
std::string device_number_text(dev_t device);
Result<dev_t> parse_device_number(const std::string& text);
// The device node's number, or an error that names the path.
Result<dev_t> block_device_number(const std::string& path);

}  // namespace holdfast::fs
