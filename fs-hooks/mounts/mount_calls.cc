#include "fs-hooks/mounts/mount_calls.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "fs-hooks/mounts/place.h"

namespace holdfast::fs {
namespace {

constexpr int wrong_mount = EXDEV;

// The mounts of this namespace (pid 0), newest first, and then the mounts of other namespaces.
std::vector<ForeignMount> mounts_everywhere(dev_t device) {
  std::vector<ForeignMount> all;
  for (const auto& mount : read_mounts())
    if (mount.device == device) all.push_back({0, mount});
  std::reverse(all.begin(), all.end());
  for (auto& foreign : find_foreign_mounts(device)) all.push_back(std::move(foreign));
  return all;
}

// Calls `call` with a descriptor that belongs to the device. `call` returns 0, or -1 and sets errno.
Status call_on_file_system(dev_t device, const std::string& verb, int (*call)(int), Duration limit,
                           const KeepWaiting& keep_waiting) {
  const std::string action = fmt::format("{} the file system on device {}", verb, device_number_text(device));
  for (const auto& found : mounts_everywhere(device)) {
    const std::string path =
        (found.pid == 0 ? "" : "/proc/" + std::to_string(found.pid) + "/root") + found.mount.mount_point;
    const auto verified_call = [&] {
      const int fd = open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
      struct stat s {};
      if (fd < 0 || fstat(fd, &s) != 0 || s.st_dev != device) return wrong_mount;
      return call(fd) == 0 ? 0 : errno;
    };
    HOLDFAST_TRY(const int error,
                 run_in_helper(verified_call, limit, "the attempt to " + action, keep_waiting));
    if (error == 0) return {};
    if (error != wrong_mount) return fail(ErrorCode::io, "Cannot " + action, error);
  }
  return fail(ErrorCode::not_found, "Cannot " + action + ": no mount point leads to it");
}

Status detach_covers(pid_t pid, const Mount& covered, Duration limit) {
  for (const auto& cover : read_mounts(pid)) {
    if (cover.parent != covered.id || cover.id == covered.id || cover.mount_point != covered.mount_point)
      continue;
    RETURN_IF_ERROR(detach_covers(pid, cover, limit));
    if (cover.device != covered.device) RETURN_IF_ERROR(unmount(pid, cover, MNT_DETACH, limit));
  }
  return {};
}

}  // namespace

Status unmount(pid_t pid, const Mount& mount, int flags, Duration limit, const KeepWaiting& keep_waiting) {
  const std::string space = "/proc/" + std::to_string(pid) + "/ns/mnt";
  const std::string name =
      mount.mount_point + (pid == 0 ? "" : fmt::format(" in the mount namespace of pid {}", pid));
  const auto verified_unmount = [&] {
    if (pid != 0) {
      const int fd = open(space.c_str(), O_RDONLY);
      if (fd < 0) return errno == ENOENT ? 0 : errno;
      if (setns(fd, CLONE_NEWNS) != 0) return errno;
    }
    const int fd = open(mount.mount_point.c_str(), O_PATH | O_NOFOLLOW);
    if (fd < 0 || mount_id_of(fd) != mount.id) return wrong_mount;
    close(fd);  // Linux unmounts only by name, and the descriptor would keep the mount busy
    return umount2(mount.mount_point.c_str(), flags | UMOUNT_NOFOLLOW) == 0 ? 0 : errno;
  };
  HOLDFAST_TRY(const int error, run_in_helper(verified_unmount, limit, "unmounting " + name, keep_waiting));
  if (error == 0 || error == EINVAL) return {};
  if (error == EBUSY) return fail(ErrorCode::busy, name + " is busy");
  if (error != wrong_mount) return fail(ErrorCode::io, "Cannot unmount " + name, error);
  for (const auto& now : read_mounts(pid))
    if (now.id == mount.id && now.device == mount.device)
      return fail(ErrorCode::busy, "Cannot unmount " + name + ": another mount hides it");
  return {};
}

Status unmount_all(dev_t device, int flags, Duration limit, const KeepWaiting& keep_waiting) {
  const auto own = read_mounts();
  for (auto mount = own.rbegin(); mount != own.rend(); ++mount)
    if (mount->device == device) RETURN_IF_ERROR(unmount(0, *mount, flags, limit, keep_waiting));
  // Most copies in other namespaces have now disappeared through mount propagation.
  const auto others = find_foreign_mounts(device);
  for (auto other = others.rbegin(); other != others.rend(); ++other)
    RETURN_IF_ERROR(unmount(other->pid, other->mount, flags, limit, keep_waiting));
  return {};
}

Status uncover(dev_t device, Duration limit) {
  for (const auto& [pid, mount] : mounts_everywhere(device))
    RETURN_IF_ERROR(detach_covers(pid, mount, limit));
  return {};
}

Status thaw_and_flush(dev_t device, Duration limit, const KeepWaiting& keep_waiting) {
  const auto thaw_and_sync = [](int fd) {
    // FITHAW fails unless the file system is frozen. syncfs() reports a broken device.
    (void)ioctl(fd, _IOWR('X', 120, int), 0);
    return syncfs(fd);
  };
  return call_on_file_system(device, "flush", thaw_and_sync, limit, keep_waiting);
}

Status shut_down(dev_t device, Duration limit) {
  const auto going_down = [](int fd) {
    uint32_t after_log_flush = 1;
    return ioctl(fd, _IOR('X', 125, uint32_t), &after_log_flush);  // XFS_IOC_GOINGDOWN
  };
  return call_on_file_system(device, "shut down", going_down, limit, {});
}

}  // namespace holdfast::fs
