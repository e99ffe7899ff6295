#include "resources/filesystem/superblock.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include <array>

#include "base/bytes.h"
#include "base/process/process.h"
#include "iscsi/block/signatures.h"

namespace holdfast::fs {
namespace {

constexpr size_t superblock_bytes = 4096;
constexpr Duration read_limit = Duration::seconds(10);

}  // namespace

Superblock parse_superblock(const uint8_t* bytes, size_t size) {
  Superblock out;
  if (size < superblock_bytes) return out;
  constexpr uint64_t any_size = 1 << 30;  // libblkid skips formats that do not fit the device
  for (const auto& content : scsi::recognise({bytes, bytes + size}, {}, any_size))
    if (out.type != "xfs" && (content.type == "xfs" || content.type.starts_with("ext")))
      out.type = content.type == "xfs" ? "xfs" : "ext4";
  if (out.type == "ext4") {  // libblkid does not report the state
    const uint8_t* ext = bytes + 1024;
    out.has_errors = (get_le(ext + 0x3a, 2) & 2) != 0;
    out.was_unmounted = (get_le(ext + 0x3a, 2) & 1) != 0;
    out.needs_recovery = (get_le(ext + 0x60, 4) & 4) != 0;
  }
  return out;
}

Result<Superblock> read_superblock(const std::string& device) {
  const SharedWithHelper<std::array<uint8_t, superblock_bytes>> shared;
  if (!shared) return fail(ErrorCode::internal, "Cannot allocate memory to read a superblock", errno);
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
  if (*outcome != 0) return fail(ErrorCode::io, fmt::format("Cannot read {}", device), *outcome);
  return parse_superblock(bytes, superblock_bytes);
}

}  // namespace holdfast::fs
