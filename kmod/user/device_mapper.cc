#include "kmod/user/device_mapper.h"

#include <linux/fs.h>
#include <unistd.h>

namespace holdfast::gates {

uint64_t sectors_of(const char* disk) {
  const int fd = open(disk, O_RDONLY | O_CLOEXEC);
  uint64_t bytes = 0;
  if (fd < 0) return 0;
  if (ioctl(fd, BLKGETSIZE64, &bytes) != 0) bytes = 0;
  close(fd);
  return bytes / 512;
}

Status outcome(const Result<int>& error, const std::string& what) {
  if (!error) return fail(error.error());
  switch (*error) {
    case 0:
      return {};
    case EEXIST:
      return fail(ErrorCode::already_exists, fmt::format("{} failed: a device with this name exists", what));
    case ENOKEY:
    case ESTALE:
      return fail(ErrorCode::conflict, fmt::format("{} failed: the lease has expired", what));
    case ETIMEDOUT:
      return fail(ErrorCode::timeout, fmt::format("{} failed: the disk does not answer", what));
    case EBUSY:
      return fail(ErrorCode::busy, fmt::format("{} failed: the device is in use", what));
    default:
      return fail(ErrorCode::io, what, *error);
  }
}

}  // namespace holdfast::gates
