#include "iscsi/block/disk_size.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/nvme_ioctl.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>

#include "base/bytes.h"
#include "base/process/process.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/block/nvme_controllers.h"

namespace holdfast::disk {
namespace {

// The kernel scans an NVMe controller in the background. Waits until the disk has the size that the target
// reports, and returns 0 or an errno. It runs in a helper process, which is killed at its timeout.
int wait_for_nvme_scan(const std::string& path) {
  constexpr uint8_t identify = 0x06;
  uint8_t page[4096] = {};
  const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  int block_bytes = 0;
  if (fd < 0 || ioctl(fd, BLKSSZGET, &block_bytes) != 0) return errno;
  nvme_passthru_cmd call{};
  call.opcode = identify;
  call.nsid = static_cast<uint32_t>(ioctl(fd, NVME_IOCTL_ID));
  call.addr = reinterpret_cast<uintptr_t>(page);
  call.data_len = sizeof page;
  if (const int status = ioctl(fd, NVME_IOCTL_ADMIN_CMD, &call); status != 0) return status < 0 ? errno : EIO;
  for (uint64_t bytes = 0; ioctl(fd, BLKGETSIZE64, &bytes) == 0; usleep(10'000))
    if (bytes >= get_le(page, 8) * static_cast<uint64_t>(block_bytes)) return 0;
  return errno;
}

}  // namespace

uint64_t bytes_of(const std::string& node) {
  constexpr uint64_t sector_bytes = 512;  // of /sys, whatever the disk has
  return std::strtoull(
             attribute("/sys/class/block/" + std::filesystem::path(node).filename().string() + "/size")
                 .c_str(),
             nullptr, 10) *
         sector_bytes;
}

Status rescan_size(const std::string& path, Duration limit) {
  const bool nvme = is_nvme(path);
  std::string file = block_folder(path) + "/device/rescan";
  for (const auto& controller : nvme_controllers(path))
    if (controller.works) file = block_folder(controller.disk) + "/device/rescan_controller";
  const std::string what = fmt::format("reading the size of {}", path);
  HOLDFAST_TRY(const int error, run_in_helper(
                                    [&] {
                                      const int fd = open(file.c_str(), O_WRONLY | O_CLOEXEC);
                                      const bool done = fd >= 0 && write(fd, "1", 1) == 1;
                                      return !done ? errno : nvme ? wait_for_nvme_scan(path) : 0;
                                    },
                                    limit, what));
  if (error != 0) return fail(ErrorCode::io, what, error);
  return {};
}

}  // namespace holdfast::disk
