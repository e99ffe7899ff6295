// What /etc/fstab has the boot mount.
#pragma once

#include <string>

namespace holdfast::fs {

// The line that mounts something on `mount_point`; 0: none does. With `at_boot` none that has noauto.
int fstab_line(const std::string& mount_point, bool at_boot, const std::string& path = "/etc/fstab");

// The line that has the boot mount this block device or a partition of it, by whatever name; 0: none does.
int fstab_line_of_device(const std::string& device, const std::string& path = "/etc/fstab");

// The command that makes a comment of that line of /etc/fstab. The other lines keep their numbers.
std::string how_to_take_out(int line);

}  // namespace holdfast::fs
