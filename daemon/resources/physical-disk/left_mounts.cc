#include "left_mounts.h"

#include <filesystem>
#include <set>

#include "fs-hooks/mounts/fstab.h"
#include "fs-hooks/mounts/mount_calls.h"
#include "iscsi/block/disk_name.h"

namespace holdfast::disk {
namespace {

// Of the disk, its paths and their partitions.
std::set<dev_t> numbers_of(const Device& device) {
  std::vector<std::string> nodes = device.paths;
  if (!device.multipath.empty()) nodes.push_back(device.multipath);
  std::set<dev_t> out;
  for (const auto& node : nodes) {
    const std::string block = block_folder(node), name = std::filesystem::path(block).filename();
    std::vector<std::string> entries{block};
    std::error_code ignored;
    for (const auto& part : std::filesystem::directory_iterator(block, ignored))
      if (std::string(part.path().filename()).starts_with(name)) entries.push_back(part.path());
    for (const auto& holder : std::filesystem::directory_iterator(block + "/holders", ignored))
      if (const std::string above = block_folder(holder.path());
          attribute(above + "/dm/uuid").starts_with("part"))
        entries.push_back(above);
    for (const auto& entry : entries)
      if (auto number = fs::parse_device_number(attribute(entry + "/dev"))) out.insert(*number);
  }
  return out;
}

// " by line 7 of /etc/fstab"; empty: not by that file.
std::string by_fstab(const std::string& mount_point) {
  const int line = fs::fstab_line(mount_point, false);
  return line == 0 ? "" : fmt::format(" by line {} of /etc/fstab", line);
}

}  // namespace

Status end_left_mounts(const Device& device, const sdk::Host& host, Duration limit) {
  if (!device.kernel()) return {};
  const auto numbers = numbers_of(device);
  const auto mounts = fs::read_mounts();
  for (auto mount = mounts.rbegin(); mount != mounts.rend(); ++mount) {  // what lies on top goes first
    if (!numbers.contains(mount->device)) continue;
    const std::string& point = mount->mount_point;
    const std::string what = fmt::format("disk {} is mounted on {}{} outside the cluster", device.identity,
                                         point, by_fstab(point));
    const std::string hint = "Unmount the device, and remove it from /etc/fstab";
    if (!mount->read_only) return fail(ErrorCode::busy, what, 0, hint);
    if (auto unmounted = fs::unmount(0, *mount, 0, limit); !unmounted)
      return fail(ErrorCode::busy, what + ": " + unmounted.error().text(), 0, hint);
    host.warn(fmt::format(
        "{}, and was unmounted. Remove it from /etc/fstab, or the next boot mounts it again.", what));
  }
  return {};
}

}  // namespace holdfast::disk
