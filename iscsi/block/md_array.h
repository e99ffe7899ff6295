// The MD arrays of this node, as /sys shows them. Nothing here reads a disk.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/error.h"
#include "iscsi/block/disk.h"

namespace holdfast::disk {

struct ArrayMember {
  std::string name;  // "dm-3"
  bool in_sync = false;
  bool faulty = false;
  bool blocked = false;  // The superblocks do not show its failure yet.
  bool bad_blocks = false;
  bool write_mostly = false;
  int slot = -1;
  uint64_t offset = 0;  // of its data, in sectors
};

// `array` is a kernel name such as "md127". Returns nothing for any other device.
std::vector<ArrayMember> array_members(const std::string& array);

// Returns the kernel name of the array with this UUID, or an empty string. Separators in `uuid` are ignored.
std::string find_array(const std::string& uuid);

// Removes the mirror gate of the array too. Fails with `busy` if the array is in use.
Status stop_array(const std::string& array, Duration timeout);

// Stops the arrays that use the disk, also through a write gate. Skips an array that has marked the disk as
// faulty, because that array runs on its other disk.
Status stop_arrays_on(const Device& disk, Duration timeout);

}  // namespace holdfast::disk
