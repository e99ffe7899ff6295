// Decides which halves of a mirror have the current data. See docs/internals/protocols/mirror.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/mirror_record.h"

namespace holdfast::mirror {

struct Superblock {
  std::string uuid;
  std::string name;  // without the host
  uint64_t events = 0;
  bool supported = false;  // RAID 1 with two disks and metadata 1.2
  bool complete = false;   // active, and not being rebuilt
  bool alone = false;      // It lists the other half as missing.
  bool bad_blocks = false;
};

// Parses the output of `mdadm --examine`. Returns nothing if the disk has no superblock.
std::optional<Superblock> parse_superblock(const std::string& examined);

// A disk that this node has reserved.
struct Half {
  std::string resource, identity, device;
  std::optional<Superblock> superblock;  // only that of the resource's own array
};

// Returns the halves to assemble, out of the reserved and readable `halves` of the resource `mirror`.
Result<std::vector<Half>> choose_halves(const std::string& mirror, const std::vector<Half>& halves,
                                        const MirrorRecord& record);

// True if a returning half may differ in blocks that the survivor's bitmap does not list.
bool needs_full_copy(const Half& returning, const MirrorRecord& record);

}  // namespace holdfast::mirror
