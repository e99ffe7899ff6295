#include "space.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

namespace holdfast::files {
namespace {

// A database fails before the last byte is used: it allocates up to 64 MiB at once, and deletes a file that it
// could not complete.
constexpr uint64_t full_below_bytes = 64 << 20, full_below_inodes = 16;

}  // namespace

bool SpaceWatch::set_threshold(uint64_t percent) {
  if (std::exchange(percent_, percent) == percent) return false;
  bytes_.is_low = inodes_.is_low = false;
  return true;
}

void SpaceWatch::update(const struct statvfs& space) {
  bytes_.free = space.f_bavail * space.f_frsize;
  bytes_.total = (space.f_blocks - space.f_bfree) * space.f_frsize + bytes_.free;
  inodes_.free = space.f_favail;
  inodes_.total = space.f_files;
  classify(&bytes_, full_below_bytes);
  classify(&inodes_, full_below_inodes);
  if ((space.f_flag & ST_RDONLY) != 0)
    bytes_.is_low = bytes_.is_full = inodes_.is_low = inodes_.is_full = false;
}

void SpaceWatch::classify(Supply* supply, uint64_t full_below) const {
  const auto is_below = [&](uint64_t limit, bool was_below) {
    return supply->free < limit + (was_below ? limit / 10 : 0);
  };
  supply->is_low = is_below(supply->total / 100 * percent_, supply->is_low);
  supply->is_full = is_below(std::min(full_below, supply->total / 12), supply->is_full);
}

std::string SpaceWatch::measurement() const {
  return fmt::format("{} {} {} {}", bytes_.total, bytes_.free, inodes_.total, inodes_.free);
}

}  // namespace holdfast::files
