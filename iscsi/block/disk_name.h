// What people call a disk on this machine, led to its identity, which is the same on every machine.
#pragma once

#include <string>

#include "base/error.h"

namespace holdfast::disk {

// `text`: a path below /dev; what udev and multipath print ("sdb", "mpatha", "wwn-0x6001…", "scsi-36001…",
// "36001…", "nvme-eui.…"); or an identity in any letters, which need not be attached here. An iscsi:// URL
// stays as it is. Errors: not_found when it leads to nothing here, unsupported when to something else than a
// whole disk. `sys` and `dev` are /sys and /dev, or copies in tests.
Result<std::string> identify(const std::string& text, const std::string& sys = "/sys",
                             const std::string& dev = "/dev");

// The name for a configuration, which the next boot and the other nodes understand as well, whatever is
// typed:
// "/dev/disk/by-id/wwn-0x6001…" or "/dev/disk/by-id/nvme-eui.…". What has no such name stays as it is.
std::string name_for_every_boot(const std::string& text);

// True for the kernel name of a SCSI disk, or of an NVMe namespace on a fabric.
bool is_whole_disk(const std::string& sys, const std::string& name);
// The identity of a disk that the kernel calls `name`; empty: it tells none.
std::string identity_of(const std::string& sys, const std::string& name);
// "/sys/block/sdb" of "/dev/sdb".
std::string block_folder(const std::string& node);
// The one line of a file in /sys; empty: there is no such file.
std::string attribute(const std::string& path);

}  // namespace holdfast::disk
