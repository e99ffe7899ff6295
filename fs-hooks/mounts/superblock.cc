#include "fs-hooks/mounts/superblock.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include <array>
#include <cstdio>

#include "base/bytes.h"
#include "base/process/process.h"

namespace holdfast::fs {
namespace {

constexpr size_t superblock_bytes = 4096;
constexpr Duration read_limit = Duration::seconds(10);

std::string uuid_text(const uint8_t* b) {
  char out[37];
  snprintf(out, sizeof out, "%02x%02x%02x%02x-%02x%02x-%02x%02x-%02x%02x-%02x%02x%02x%02x%02x%02x", b[0],
           b[1], b[2], b[3], b[4], b[5], b[6], b[7], b[8], b[9], b[10], b[11], b[12], b[13], b[14], b[15]);
  return out;
}

}  // namespace

Superblock parse_superblock(const uint8_t* bytes, size_t size) {
  Superblock out;
  if (size < superblock_bytes) return out;
  if (memcmp(bytes, "XFSB", 4) == 0) {
    out.type = "xfs";
    out.uuid = uuid_text(bytes + 32);
    return out;
  }
  const uint8_t* ext = bytes + 1024;
  if (get_le(ext + 0x38, 2) == 0xef53) {
    out.type = "ext4";
    out.uuid = uuid_text(ext + 0x68);
    out.has_errors = (get_le(ext + 0x3a, 2) & 2) != 0;
    out.was_unmounted = (get_le(ext + 0x3a, 2) & 1) != 0;
    out.needs_recovery = (get_le(ext + 0x60, 4) & 4) != 0;
  }
  return out;
}

Result<Superblock> read_superblock(const std::string& device) {
  const SharedWithHelper<std::array<uint8_t, superblock_bytes>> shared;
  if (!shared) return fail(ErrorCode::internal, "no memory to read a super block", errno);
  uint8_t* bytes = shared.get()->data();
  auto outcome = run_in_helper(
      [&] {
        int fd = open(device.c_str(), O_RDONLY);
        if (fd < 0) return errno;
        // What another node wrote must not come from an old cache of this one.
        posix_fadvise(fd, 0, superblock_bytes, POSIX_FADV_DONTNEED);
        return pread(fd, bytes, superblock_bytes, 0) == static_cast<ssize_t>(superblock_bytes) ? 0
               : errno != 0                                                                    ? errno
                                                                                               : EIO;
      },
      read_limit, "reading " + device);
  if (!outcome) return fail(outcome.error());
  if (*outcome != 0) return fail(ErrorCode::io, "cannot read " + device, *outcome);
  return parse_superblock(bytes, superblock_bytes);
}

}  // namespace holdfast::fs
