#include "iscsi/block/disk_size.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>

#include "base/process/process.h"
#include "iscsi/block/disk_name.h"

namespace holdfast::disk {
uint64_t bytes_of(const std::string& node) {
  constexpr uint64_t sector_bytes = 512;  // of /sys, whatever the disk has
  return std::strtoull(
             attribute("/sys/class/block/" + std::filesystem::path(node).filename().string() + "/size")
                 .c_str(),
             nullptr, 10) *
         sector_bytes;
}

Status rescan_size(const std::string& path, Duration limit) {
  const std::string file = block_folder(path) + "/device/rescan",
                    what = fmt::format("reading the size of {}", path);
  HOLDFAST_TRY(const int error, run_in_helper(
                                    [&] {
                                      const int fd = open(file.c_str(), O_WRONLY | O_CLOEXEC);
                                      const bool done = fd >= 0 && write(fd, "1", 1) == 1;
                                      return done ? 0 : errno;
                                    },
                                    limit, what));
  if (error != 0) return fail(ErrorCode::io, what, error);
  return {};
}

}  // namespace holdfast::disk
