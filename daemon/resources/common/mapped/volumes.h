// The active volumes of an LVM volume group or a LUKS device: device-mapper devices whose UUID begins with
// the prefix of a volume group. Any other `prefix` must be the whole UUID. Nothing here reads the disks, so
// it works when those hang.
#pragma once

#include <string>
#include <vector>

#include "base/error.h"
#include "base/process/process.h"

namespace holdfast::volumes {

struct Volume {
  std::string id;        // 32 characters; of an internal part of a volume followed by "-tpool" and the like
  std::string name;      // below /dev/mapper: "shop-data"
  bool carries = false;  // others, such as the volumes of a thin pool
};

// "iXuOSI-8X4Z-…" as LVM prints it, without the hyphens.
std::string plain_id(std::string printed);

// Returns the prefix of a volume group's plain id. An invalid id gives an empty prefix, which matches
// nothing.
std::string lvm_prefix(const std::string& group_id);

// `sys` is /sys, or a copy in tests.
std::vector<Volume> active_volumes(const std::string& prefix, const std::string& sys = "/sys");

// Fails if one of the volumes has a table that only returns errors, as cut_off_volumes() leaves it.
Status check_not_cut_off(const std::vector<Volume>& volumes, Duration limit);

// Removes them all. busy names one that is in use.
Status remove_volumes(const std::string& prefix, Duration limit, const KeepWaiting& keep_waiting = {});

// Removes the devices that a killed lvm created without loading a table. Since Linux 5.15, /sys does not list
// them, but LVM considers them active and refuses to activate their pool.
void remove_unfinished_volumes(const std::string& group_id, Duration limit);

// Like remove_volumes(), by force: whoever still uses one gets errors from now on, and it goes when nobody
// does any more. The disks below are free at once. busy: even that did not work within `limit`.
Status cut_off_volumes(const std::string& prefix, Duration limit);

}  // namespace holdfast::volumes
