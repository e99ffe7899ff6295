#include "fs-hooks/mounts/place.h"

#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <cerrno>

#include "fs-hooks/mounts/mounts.h"

namespace holdfast::fs {
namespace {

// The kernel reports the mount even when the handle does not fit, and does not need a working file system.
uint64_t mount_id_by_handle(int directory, const char* path, int flags) {
  struct file_handle handle {};
  int mount = -1;
  const int follow = flags == 0 ? AT_SYMLINK_FOLLOW : flags;
  const bool known = name_to_handle_at(directory, path, &handle, &mount, follow) == 0 || errno == EOVERFLOW;
  return known ? static_cast<uint64_t>(mount) : no_mount;
}

}  // namespace

uint64_t mount_id_of(int descriptor) {
  struct statx s {};
  const bool known = statx(descriptor, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_MNT_ID, &s) == 0 &&
                     (s.stx_mask & STATX_MNT_ID) != 0;
  return known ? s.stx_mnt_id : mount_id_by_handle(descriptor, "", AT_EMPTY_PATH);
}

Place::Place(dev_t device) : device_(device) {
  for (const auto& mount : read_mounts())
    if (mount.device == device) mounts_.insert(mount.id);
  for (const auto& foreign : find_foreign_mounts(device)) mounts_.insert(foreign.mount.id);
}

bool Place::has(int directory, const char* path, int flags) const {
  struct statx s {};
  if (statx(directory, path, flags | AT_STATX_DONT_SYNC, STATX_BASIC_STATS | STATX_MNT_ID, &s) == 0)
    return makedev(s.stx_dev_major, s.stx_dev_minor) == device_ ||
           ((s.stx_mask & STATX_MNT_ID) != 0 && mounts_.contains(s.stx_mnt_id));
  return errno == EIO && mounts_.contains(mount_id_by_handle(directory, path, flags));
}

}  // namespace holdfast::fs
