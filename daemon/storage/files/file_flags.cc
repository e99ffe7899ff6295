#include "storage/files/file_flags.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <unistd.h>

namespace holdfast {
namespace {

constexpr int locks = FS_IMMUTABLE_FL | FS_APPEND_FL;

template <typename Change>
void change(const std::string& path, Change&& wanted) {
  // Neither a link nor a pipe has flags.
  const int fd = open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
  int flags = 0;
  if (fd < 0) return;
  if (ioctl(fd, FS_IOC_GETFLAGS, &flags) == 0)
    if (int next = wanted(flags); next != flags) ioctl(fd, FS_IOC_SETFLAGS, &next);
  close(fd);
}

}  // namespace

void set_flags_of_file(const std::string& path, int flags) {
  change(path, [=](int now) { return now | flags; });
}

void unlock_file(const std::string& path) {
  change(path, [](int now) { return now & ~locks; });
}

}  // namespace holdfast
