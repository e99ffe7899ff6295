#include "health.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <functional>

#include "base/process/process.h"
#include "fs-hooks/mounts/mounts.h"

namespace holdfast::files {

uint64_t errors_found(dev_t device, const std::string& sys) {
  std::error_code error;
  const auto entry =
      std::filesystem::read_symlink(sys + "/dev/block/" + fs::device_number_text(device), error);
  uint64_t count = 0;
  std::ifstream(sys + "/fs/ext4/" + entry.filename().string() + "/errors_count") >> count;
  return count;
}

namespace {

Status look(const std::string& mount_point, Duration limit, const std::function<int()>& call) {
  HOLDFAST_TRY(const int error,
               run_in_helper(call, limit, fmt::format("checking the file system on {}", mount_point)));
  if (error == 0) return {};
  if (error == EXDEV || error == ENOENT)
    return fail(ErrorCode::foreign, fmt::format("Another mount hides the file system on {}", mount_point));
  return fail(ErrorCode::io,
              fmt::format("The file system on {} has stopped working after an error", mount_point), error);
}

}  // namespace

Result<struct statvfs> answers(const std::string& mount_point, dev_t device, Duration limit) {
  const SharedWithHelper<struct statvfs> space;
  if (!space) return fail(ErrorCode::internal, "Cannot allocate memory to check " + mount_point, errno);
  RETURN_IF_ERROR(look(mount_point, limit, [&] {
    struct stat root {};  // an XFS that has shut itself down refuses this one only
    const char* point = mount_point.c_str();
    if (statvfs(point, space.get()) != 0 || stat(point, &root) != 0) return errno;
    return root.st_dev == device ? 0 : EXDEV;
  }));
  return *space.get();
}

Status takes_changes(const std::string& mount_point, Duration limit) {
  return look(mount_point, limit, [&] {
    const int root = open(mount_point.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int flags = 0;
    if (root < 0 || ioctl(root, FS_IOC_GETFLAGS, &flags) != 0) return errno;
    return ioctl(root, FS_IOC_SETFLAGS, &flags) == 0 ? 0 : errno;
  });
}

}  // namespace holdfast::files
