#include "iscsi/block/client_volumes.h"
#include <fcntl.h>
#include <algorithm>
#include "base/disk_identity.h"
#include "base/io/local_socket.h"
#include "base/io/read_file.h"
#include "base/strings.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/block/md_array.h"
#include "kmod/user/gate.h"
#include "kmod/user/maps.h"

namespace holdfast::disk {
namespace {

std::filesystem::path sysfs_entry(const std::string& name) {
  return "/sys/class/block/" + name;
}

void add_volumes_above(const std::string& name, std::vector<std::string>* volumes) {
  for (const auto& entry : entries_of(sysfs_entry(name)))
    if (const std::string partition = entry.filename(); partition.starts_with(name))
      add_volumes_above(partition, volumes);
  for (const auto& entry : entries_of(sysfs_entry(name) / "holders")) {
    const std::string holder = entry.filename();
    if (is_in(holder, *volumes) || gates::is_gate_name(attribute(entry / "dm/name"))) continue;
    add_volumes_above(holder, volumes);
    if (!attribute(entry / "dm/uuid").starts_with("mpath-")) volumes->push_back(holder);
  }
}

}  // namespace

bool is_entirely_on(const std::string& name, const std::string& identity) {
  std::error_code error;
  const auto entry = std::filesystem::canonical(sysfs_entry(name), error);
  if (error) return false;
  if (!attribute(entry / "partition").empty())
    return is_entirely_on(entry.parent_path().filename(), identity);
  const auto lower = entries_of(entry / "slaves");
  if (lower.empty()) return is_whole_disk("/sys", name) && same_disk(identity_of("/sys", name), identity);
  return std::ranges::all_of(lower,
                             [&](const auto& device) { return is_entirely_on(device.filename(), identity); });
}

Result<std::vector<std::string>> find_client_volumes(const Device& disk) {
  std::vector<std::string> volumes;
  if (disk.kernel())
    for (const auto& path : disk.paths) add_volumes_above(std::filesystem::path(path).filename(), &volumes);
  for (const auto& name : volumes) {
    std::vector<std::string> above;
    add_volumes_above(name, &above);
    const bool is_open =
        above.empty() &&
        Descriptor(open(("/dev/" + name).c_str(), O_RDONLY | O_EXCL | O_CLOEXEC)).get() < 0 && errno == EBUSY;
    if (is_open || !is_entirely_on(name, disk.identity))
      return fail(ErrorCode::foreign,
                  fmt::format("Cannot deactivate /dev/{} on the served disk {}: the volume {}", name,
                              disk.identity, is_open ? "is in use" : "extends to another disk"),
                  0, "Deactivate it on this node. Show it with: lsblk -s /dev/" + name);
  }
  return volumes;
}

Status deactivate_client_volumes(const Device& disk, Duration timeout) {
  HOLDFAST_TRY(const auto volumes, find_client_volumes(disk));
  if (!volumes.empty()) RETURN_IF_ERROR(set_read_only(disk, true, timeout));
  for (const auto& name : volumes) {
    const std::string map = attribute(sysfs_entry(name) / "dm/name");
    RETURN_IF_ERROR(map.empty() ? stop_array(name, timeout) : gates::remove_map(map, timeout));
  }
  return {};
}

}  // namespace holdfast::disk
