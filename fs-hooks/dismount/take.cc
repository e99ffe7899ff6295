#include "fs-hooks/dismount/take.h"

#include <fcntl.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <cerrno>

#include "base/process/process.h"
#include "fs-hooks/dismount/inject.h"
#include "kmod/holdfast.h"

namespace holdfast::fs {

namespace {

bool is_on(pid_t pid, const char* what, dev_t device) {
  struct stat s {};
  return stat(("/proc/" + std::to_string(pid) + "/" + what).c_str(), &s) == 0 && s.st_dev == device;
}

Result<int> by_the_module(pid_t pid, dev_t device, Duration limit, const std::string& what, Taken* taken) {
  const SharedWithHelper<holdfast_take> shared;
  if (!shared) return fail(ErrorCode::internal, what, errno);
  auto* take = shared.get();
  take->pid = pid;
  take->major = major(device);
  take->minor = minor(device);
  take->limit_ms = static_cast<uint32_t>(limit.ms());
  auto error = run_in_helper(
      [take] {
        const int fd = open(HOLDFAST_DEVICE, O_RDWR | O_CLOEXEC);
        holdfast_hello hello{};
        if (fd < 0 || ioctl(fd, HOLDFAST_HELLO, &hello) != 0 || (hello.features & HOLDFAST_CAN_REVOKE) == 0)
          return ENOSYS;
        return ioctl(fd, HOLDFAST_TAKE_FILES, take) == 0 ? 0 : errno;
      },
      limit + Duration::milliseconds(500), what);
  *taken = {take->descriptors, take->mappings, take->directories, take->left != 0};
  return error;
}

Result<int> from_user_space(pid_t pid, dev_t device, Duration limit, const std::string& what, Taken* taken) {
  // Only the module can replace a working directory with a directory that leads nowhere.
  taken->must_end = is_on(pid, "exe", device) || is_on(pid, "cwd", device) || is_on(pid, "root", device);
  if (taken->must_end) return 0;
  const SharedWithHelper<Injected> shared;
  if (!shared) return fail(ErrorCode::internal, what, errno);
  auto* injected = shared.get();
  auto error = run_in_helper(
      [=, limit_ms = static_cast<int>(limit.ms())] { return inject_close(pid, device, limit_ms, injected); },
      limit + Duration::milliseconds(500), what);
  *taken = {injected->descriptors, injected->mappings, 0, false};
  return error;
}

}  // namespace

Result<Taken> take_files(pid_t pid, dev_t device, Duration limit) {
  const std::string what = fmt::format("closing the files of pid {}", pid);
  Taken taken;
  auto error = by_the_module(pid, device, limit, what, &taken);
  if (error && (*error == ENOSYS || *error == ENOTTY))
    error = from_user_space(pid, device, limit, what, &taken);
  if (!error) return fail(error.error());
  switch (*error) {
    case 0:
    case ESRCH:  // it has ended
      return taken;
    case ENOSYS:
    case EPERM:
      return fail(ErrorCode::unsupported,
                  fmt::format("Cannot close the files of pid {}: the kernel module is not loaded", pid),
                  *error);
    case EBUSY:
      return fail(ErrorCode::busy, fmt::format("Cannot stop pid {}: the process hangs in the kernel", pid), 0,
                  "Reboot this node if the process does not continue");
    case ETIMEDOUT:
      return fail(ErrorCode::timeout,
                  fmt::format("Cannot close the files of pid {}: the process did not stop in time", pid));
    default:
      return fail(ErrorCode::io, what, *error);
  }
}

}  // namespace holdfast::fs
