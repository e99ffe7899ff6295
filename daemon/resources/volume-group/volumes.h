// The active volumes of an LVM volume group as the kernel has them: device-mapper devices whose UUID is
// "LVM-", the group's id and the volume's. Nothing here reads the disks, so it works when those hang.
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

// `group_id`: plain. `sys` is /sys, or a copy in tests.
std::vector<Volume> active_volumes(const std::string& group_id, const std::string& sys = "/sys");

// Removes them all. busy names one that is in use.
Status remove_volumes(const std::string& group_id, Duration limit, const KeepWaiting& keep_waiting = {});

// Removes the devices that a killed lvm created without loading a table. Since Linux 5.15, /sys does not list
// them, but LVM considers them active and refuses to activate their pool.
void remove_unfinished_volumes(const std::string& group_id, Duration limit);

// Like remove_volumes(), by force: whoever still uses one gets errors from now on, and it goes when nobody
// does any more. The disks below are free at once. busy: even that did not work within `limit`.
Status cut_off_volumes(const std::string& group_id, Duration limit);

}  // namespace holdfast::volumes
