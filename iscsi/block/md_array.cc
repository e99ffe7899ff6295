#include "iscsi/block/md_array.h"

#include <fcntl.h>
#include <linux/major.h>
#include <linux/raid/md_u.h>
#include <sys/ioctl.h>

#include <algorithm>

#include "base/io/read_file.h"
#include "base/process/process.h"
#include "base/strings.h"
#include "iscsi/block/disk_name.h"
#include "kmod/user/mirror_gate.h"

namespace holdfast::disk {
namespace {

std::string without_separators(std::string uuid) {
  std::erase_if(uuid, [](char c) { return c == ':' || c == '-'; });
  return uuid;
}

Status stop_arrays_above(const std::string& device, Duration timeout) {
  for (const auto& holder : names_in("/sys/class/block/" + device + "/holders")) {
    const auto members = array_members(holder);
    const auto member = std::ranges::find(members, device, &ArrayMember::name);
    if (member == members.end()) {
      RETURN_IF_ERROR(stop_arrays_above(holder, timeout));
    } else if (!member->faulty) {
      // The start of the other disk may have stopped the same array.
      if (Status stopped = stop_array(holder, timeout); !stopped && !array_members(holder).empty())
        return stopped;
    }
  }
  return {};
}

}  // namespace

std::vector<ArrayMember> array_members(const std::string& array) {
  std::vector<ArrayMember> members;
  for (const auto& entry : entries_of("/sys/class/block/" + array + "/md")) {
    const std::string name = entry.filename();
    if (!name.starts_with("dev-")) continue;
    const auto state = split(attribute(entry / "state"), ',');
    const bool faulty = is_in("faulty", state);
    members.push_back({.name = name.substr(4),
                       .in_sync = is_in("in_sync", state) && !faulty,
                       .faulty = faulty,
                       .blocked = is_in("blocked", state),
                       .bad_blocks = !attribute(entry / "bad_blocks").empty(),
                       .write_mostly = is_in("write_mostly", state),
                       .slot = to_number<int>(attribute(entry / "slot")).value_or(-1),
                       .offset = to_number<uint64_t>(attribute(entry / "offset")).value_or(0)});
  }
  return members;
}

std::string find_array(const std::string& uuid) {
  for (const auto& name : names_in("/sys/block"))
    if (name.starts_with("md") && !uuid.empty() &&
        without_separators(attribute("/sys/block/" + name + "/md/uuid")) == without_separators(uuid) &&
        !array_members(name).empty())
      return name;
  return {};
}

Status stop_array(const std::string& array, Duration timeout) {
  RETURN_IF_ERROR(gates::close_mirror_gate(array));
  RETURN_IF_ERROR(gates::remove_mirror_gate(array, timeout));
  const std::string node = "/dev/" + array;
  const auto stop = [&] {
    const int fd = open(node.c_str(), O_RDONLY | O_EXCL | O_CLOEXEC);
    return fd >= 0 && ioctl(fd, STOP_ARRAY, nullptr) == 0 ? 0 : errno;
  };
  HOLDFAST_TRY(const int error, run_in_helper(stop, timeout, "stopping " + node));
  return error == 0 ? Status() : fail(ErrorCode::busy, "Cannot stop the array " + node, error);
}

Status stop_arrays_on(const Device& disk, Duration timeout) {
  if (disk.kernel())
    for (const auto& path : disk.paths) RETURN_IF_ERROR(stop_arrays_above(base_name(path), timeout));
  return {};
}

}  // namespace holdfast::disk
