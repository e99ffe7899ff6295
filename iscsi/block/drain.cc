#include "iscsi/block/drain.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <set>
#include <sstream>

#include "base/io/read_file.h"
#include "base/process/process.h"
#include "base/time/clock.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/block/nvme_controllers.h"
#include "kmod/user/gate.h"
#include "kmod/user/maps.h"

namespace holdfast::disk {
namespace {

// Kernel names of block devices, such as "sdb1" and "dm-3".
using BlockNames = std::set<std::string>;

std::string sysfs_of(const std::string& name) {
  return "/sys/class/block/" + name;
}

// Adds a device, its partitions and the devices above them to `stack`. Disconnects each write gate on the
// way.
Status collect_stack(const std::string& name, Duration limit, BlockNames* stack) {
  const std::string map = attribute(sysfs_of(name) + "/dm/name");
  if (gates::is_gate_name(map) && !gates::is_part_name(map)) return gates::disconnect_gate(map, limit);
  if (!stack->insert(name).second) return {};
  for (const auto& holder : names_in(sysfs_of(name) + "/holders"))
    RETURN_IF_ERROR(collect_stack(holder, limit, stack));
  for (const auto& entry : names_in(sysfs_of(name)))
    if (entry.starts_with(name)) RETURN_IF_ERROR(collect_stack(entry, limit, stack));
  return {};
}

// No counter shows a direct write that waits for a path, but its process still has the device open.
Status check_no_writer(const BlockNames& stack) {
  std::set<dev_t> numbers;
  for (const auto& name : stack)
    if (struct stat s{}; stat(("/dev/" + name).c_str(), &s) == 0) numbers.insert(s.st_rdev);
  std::error_code gone;
  const auto own_program = std::filesystem::read_symlink("/proc/self/exe", gone);
  for (const pid_t pid : all_processes()) {
    const std::string directory = "/proc/" + std::to_string(pid) + "/fd/";
    for (const auto& fd : names_in(directory)) {
      const std::string link = directory + fd;
      const std::string target = std::filesystem::read_symlink(link, gone);
      struct stat s {};
      // Checks the name first, because stat() of a file on a dead file system can hang.
      if (!target.starts_with("/dev/") || lstat(link.c_str(), &s) != 0 || (s.st_mode & S_IWUSR) == 0)
        continue;
      if (stat(link.c_str(), &s) != 0 || !S_ISBLK(s.st_mode) || !numbers.contains(s.st_rdev)) continue;
      // Monitors open the disk only for reservation commands.
      if (std::filesystem::read_symlink(directory + "../exe", gone) == own_program) break;
      if (const auto process = read_process(pid))
        return fail(ErrorCode::busy, fmt::format("{} has {} open for writing", describe(*process), target));
    }
  }
  return {};
}

// A mounted file system, even a detached one, keeps its device open exclusively until its last write returns.
Status check_unused_and_sync(const std::string& name, Duration limit) {
  const std::string node = "/dev/" + name;
  // An exclusive open of a disk also checks its partitions.
  const int exclusive =
      attribute(sysfs_of(name) + "/partition").empty() && names_in(sysfs_of(name) + "/holders").empty()
          ? O_EXCL
          : 0;
  const auto sync_cache = [&] {
    const int fd = open(node.c_str(), O_RDONLY | O_CLOEXEC | exclusive);
    if (fd < 0) return errno == ENXIO || errno == ENODEV ? 0 : errno;  // an offline path fails all its writes
    // A failed write counts as drained. Unlike fsync(), this call sends nothing if no page is dirty.
    sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE);
    sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE_AND_WAIT);
    return 0;
  };
  HOLDFAST_TRY(const int error, run_in_helper(sync_cache, limit, "writing the page cache of " + node));
  if (error == EBUSY) return fail(ErrorCode::busy, "a file system or a driver still uses " + node);
  if (error != 0) return fail(ErrorCode::io, "Cannot open " + node, error);
  return {};
}

Status check_drained(const Device& device, Duration limit) {
  BlockNames stack;
  for (const auto& path : device.paths)
    RETURN_IF_ERROR(collect_stack(std::filesystem::path(path).filename(), limit, &stack));
  RETURN_IF_ERROR(check_no_writer(stack));
  // The page cache of each device bypasses the caches below it, so the order does not matter.
  for (const auto& name : stack) RETURN_IF_ERROR(check_unused_and_sync(name, limit));
  std::vector<std::string> paths = device.paths;
  for (const auto& path : device.paths)
    for (const auto& controller : nvme_controllers(path)) paths.push_back(controller.disk);
  for (const auto& path : paths) {
    uint64_t reads = 0, writes = 0;
    std::istringstream(attribute(block_folder(path) + "/inflight")) >> reads >> writes;
    if (writes != 0) return fail(ErrorCode::busy, fmt::format("{} has {} writes in flight", path, writes));
  }
  return {};
}

}  // namespace

Status drain_writes(const Device& device, Duration limit) {
  if (!device.kernel()) return {};
  Status drained = check_drained(device, limit);
  if (drained || device.multipath.empty()) return drained;
  const std::string map = attribute(block_folder(device.multipath) + "/dm/name");
  HOLDFAST_TRY(const bool queues, gates::table_contains(map, "queue_if_no_path", limit));
  if (!queues) return drained;
  RETURN_IF_ERROR(gates::send_message(map, "fail_if_no_path", limit));
  sleep_for(Duration::milliseconds(200));  // multipath retries a queued request within 100 ms
  drained = check_drained(device, limit);
  RETURN_IF_ERROR(gates::send_message(map, "queue_if_no_path", limit));
  return drained;
}

}  // namespace holdfast::disk
