// The partitions of a disk as its owner uses it. The kernel's own (/dev/sdb1) lead past write gate and
// multipath, so each gets a device over what is used instead.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast::disk {

// Device by partition number.
using Partitions = std::map<int, std::string>;

// `device`: write gate, multipath device or path. `name`: of the maps that are made; empty: the kernel's
// partitions are used, read anew.
Result<Partitions> open_partitions(const std::string& device, const std::string& name, Duration limit);

// Sectors of 512 bytes.
struct Extent {
  uint64_t start = 0, sectors = 0;
};

// As the table on the disk says, whatever the kernel knows; none: there is no table.
Result<std::map<int, Extent>> read_table(const std::string& device, Duration limit);

// Gives a partition all the room behind it, in the table of a device with so many bytes. conflict: it cannot
// have that, and the error says why.
Result<Extent> grow_in_table(const std::string& device, uint64_t bytes, int number, Duration limit);

// The same, and `part`, which open_partitions made of it, as large. Both may be in use.
Status grow_partition(const std::string& device, int number, const std::string& part, Duration limit);

// "1=/dev/dm-4 2=/dev/dm-5", as physical-disk publishes them.
std::string to_text(const Partitions& partitions);
Partitions read_partitions(const std::string& text);

// Which partition of the disk `identity` somebody means by a path below /dev such as /dev/sdb1 or
// /dev/disk/by-id/wwn-0x6001…-part1; 0: none.
int partition_meant(const std::string& text, const std::string& identity, const std::string& sys = "/sys",
                    const std::string& dev = "/dev");

// What is on a device that has no file system, in words: "a partition table (gpt)"; empty: nothing known.
std::string describe_content(const std::string& device, Duration limit);

// True if the first and the last MiB of the device can be read, and contain only zeros.
bool is_blank(const std::string& node, Duration limit);

}  // namespace holdfast::disk
