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
      return fail(ErrorCode::already_exists,
                  fmt::format("{} failed: a device-mapper device with this name already exists", what), 0,
                  "List the devices with: dmsetup ls");
    case ENOKEY:
    case ESTALE:
      return fail(ErrorCode::conflict,
                  fmt::format("{} failed: this node has lost contact with the cluster (lease expired)", what),
                  0, "Check the node with: holdfast status");
    case ETIMEDOUT:
      return fail(ErrorCode::timeout, fmt::format("{} failed: the disk does not answer", what), 0,
                  "Check the paths to the disk with: multipath -ll");
    case EBUSY:
      return fail(ErrorCode::busy, fmt::format("{} failed: the device is in use", what), 0,
                  "Show its users with: lsblk; dmsetup info -c");
    default:
      return fail(ErrorCode::io, what + " failed", *error, "Read the kernel log with: journalctl -k");
  }
}

}  // namespace holdfast::gates
