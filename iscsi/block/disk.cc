#include "iscsi/block/disk.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "base/disk_identity.h"
#include "base/io/read_file.h"
#include "base/process/process.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/block/nvme_controllers.h"
#include "kmod/user/gate.h"

namespace holdfast::disk {
namespace {

namespace files = std::filesystem;

bool works(const std::string& sys, const std::string& name) {
  if (is_nvme(name)) return std::ranges::any_of(nvme_controllers(name, sys), &NvmeController::works);
  return attribute(sys + "/block/" + name + "/device/state") == "running";
}

bool is_made_by_kpartx(const std::string& uuid) {
  return uuid.starts_with("part") && uuid.find("-mpath-") != std::string::npos;
}

// The maps of kpartx have a multipath device open whether anybody uses them or not: they stand for it.
std::vector<std::string> tops_of(const std::string& multipath) {
  std::vector<std::string> out;
  for (const auto& holder : entries_of("/sys/block" / files::path(multipath).filename() / "holders")) {
    if (!is_made_by_kpartx(attribute(holder / "dm/uuid"))) return {multipath};
    out.push_back("/dev" / holder.filename());
  }
  return out.empty() ? std::vector{multipath} : out;
}

// Device mapper or MD on top of it means that somebody else on this node manages the disk. dm-multipath does
// not.
Status check_holders(const std::string& sys, const std::string& name, const std::string& partition = "") {
  std::error_code ignored;
  const std::string block = sys + "/block/" + name;
  if (partition.empty())
    for (const auto& part : files::directory_iterator(block, ignored))
      if (const std::string own = part.path().filename(); own.starts_with(name))
        RETURN_IF_ERROR(check_holders(sys, name, own));
  for (const auto& holder : files::directory_iterator(block + "/" + partition + "/holders", ignored)) {
    const std::string device = holder.path().filename();
    const std::string mapped = attribute(sys + "/block/" + device + "/dm/name");
    const std::string uuid = attribute(sys + "/block/" + device + "/dm/uuid");
    if (uuid.starts_with("mpath-") || is_made_by_kpartx(uuid)) {
      RETURN_IF_ERROR(check_holders(sys, device));
      continue;
    }
    // A write gate of an earlier ownership: see drain.h.
    if (gates::is_gate_name(mapped)) continue;
    if (uuid.starts_with("LVM-"))
      return fail(
          ErrorCode::foreign,
          fmt::format("LVM volume {} on disk /dev/{} is active on this node", mapped, name), 0,
          "Deactivate it now and at boot: vgchange --activate n GROUP; vgchange --setautoactivation n GROUP");
    return fail(ErrorCode::foreign, fmt::format("disk /dev/{} is used by {} on this node", name, device), 0,
                "Exclude the disk from LVM and MD");
  }
  return {};
}

}  // namespace

Result<Device> find_device(const std::string& identity, const std::string& sys) {
  HOLDFAST_TRY(Device device, find_paths(identity, sys));
  if (device.kernel())
    for (const auto& path : device.paths) RETURN_IF_ERROR(check_holders(sys, files::path(path).filename()));
  return device;
}

Result<Device> find_paths(const std::string& identity, const std::string& sys) {
  Device out;
  if (is_lun_url(identity)) {
    out.identity = "iscsi://" + std::string(without_login(identity));
    out.paths = each_portal(identity);
    out.working = out.paths.size();
    return out;
  }
  std::error_code ignored;
  for (const auto& entry : files::directory_iterator(sys + "/block", ignored)) {
    std::string name = entry.path().filename();
    const std::string own = identity_of(sys, name);
    if (own.empty() || !same_disk(own, identity) || !is_whole_disk(sys, name)) continue;
    out.identity = own;
    for (const auto& holder : files::directory_iterator(entry.path() / "holders", ignored))
      if (const std::string map = holder.path().filename();
          attribute(sys + "/block/" + map + "/dm/uuid").starts_with("mpath-"))
        out.multipath = "/dev/" + map;
    out.paths.push_back("/dev/" + name);
  }
  std::sort(out.paths.begin(), out.paths.end());
  const auto broken = std::stable_partition(out.paths.begin(), out.paths.end(),
                                            [&](const auto& path) { return works(sys, path.substr(5)); });
  out.working = static_cast<size_t>(broken - out.paths.begin());
  if (out.paths.empty())
    return fail(ErrorCode::not_found,
                fmt::format("no disk with identity {} is attached to this node", identity), 0,
                "Check the WWN with: holdfast disk list");
  return out;
}

PathCount count_paths(const Device& device, const std::string& sys) {
  if (!device.kernel() || !is_nvme(device.paths.front())) return {device.paths.size(), device.working};
  PathCount out;
  for (const auto& path : device.paths)
    for (const auto& controller : nvme_controllers(path, sys)) {
      ++out.all;
      out.working += controller.works ? 1 : 0;
    }
  return out;
}

std::set<std::string> usable_disks(const std::string& sys) {
  std::set<std::string> out;
  for (const auto& entry : entries_of(sys + "/block")) {
    const std::string name = entry.filename();
    const std::string identity = is_whole_disk(sys, name) ? identity_of(sys, name) : "";
    if (identity.empty() || !works(sys, name)) continue;
    out.insert(identity);
  }
  return out;
}

bool in_use(const Device& device) {
  if (!device.kernel()) return false;
  for (const auto& path : device.multipath.empty() ? device.paths : tops_of(device.multipath)) {
    int fd = open(path.c_str(), O_RDWR | O_EXCL | O_CLOEXEC);
    if (fd < 0 && errno == EBUSY) return true;
    if (fd >= 0) close(fd);
  }
  return false;
}

Status set_read_only(const Device& device, bool read_only, Duration limit) {
  if (!device.kernel()) return {};
  const std::string what = std::string(read_only ? "protecting" : "opening") + " disk " + device.identity;
  // Nobody gets at paths that dm-multipath has; but before it had them they were protected one by one.
  std::vector<std::string> nodes;
  if (device.multipath.empty() || !read_only) nodes = device.paths;
  // The kernel gives the name of a removed path to the next disk that appears.
  std::erase_if(nodes, [&](const std::string& path) {
    const std::string identity = identity_of("/sys", files::path(path).filename());
    return !identity.empty() && !same_disk(identity, device.identity);
  });
  if (!device.multipath.empty()) nodes.push_back(device.multipath);
  HOLDFAST_TRY(const int error, run_in_helper(
                                    [&] {
                                      const int wanted = read_only ? 1 : 0;
                                      int worst = 0;
                                      for (const auto& path : nodes) {
                                        const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
                                        const bool done = fd >= 0 && ioctl(fd, BLKROSET, &wanted) == 0;
                                        // A path that is away cannot be opened, and nobody writes by it.
                                        if (!done && errno != ENXIO && errno != ENODEV) worst = errno;
                                        // While anybody has it open the kernel keeps what it read, whatever
                                        // other nodes have written since.
                                        if (done && !read_only) posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
                                        if (fd >= 0) close(fd);
                                      }
                                      return worst;
                                    },
                                    limit, what));
  if (error != 0) return fail(ErrorCode::io, what, error);
  return {};
}

}  // namespace holdfast::disk
