// The rules M1 to M5 for the start of a mirror, as a pure function. See docs/internals/protocols/mirror.md.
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
  bool clean = false;  // No write was under way.
  int slot = 0;
};

// Parses the output of `mdadm --examine`. Returns nothing if the disk has no superblock.
std::optional<Superblock> parse_superblock(const std::string& examined);

// A disk that this node has reserved.
struct Half {
  std::string resource, identity, device;
  std::optional<Superblock> superblock;  // only that of the resource's own array
  bool is_silent = false;                // Its last check got no answer, so it may have lost its reservation.
};

struct Start {
  std::vector<Half> halves;  // to assemble
  MirrorRecord record;       // to commit first
};

// `halves` are the reserved and readable disks of the resource `mirror`. `requested` is the resource that an
// administrator has chosen as the survivor, or empty.
Result<Start> plan_start(const std::string& mirror, const std::vector<Half>& halves,
                         const MirrorRecord& record, const std::string& requested, bool may_guarantee);

// True if a returning half may differ in blocks that the survivor's bitmap does not list.
bool needs_full_copy(const Half& returning, const MirrorRecord& record);

}  // namespace holdfast::mirror
