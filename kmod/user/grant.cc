#include "kmod/user/grant.h"

#include <fcntl.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "base/time/clock.h"
#include "kmod/holdfast.h"

namespace holdfast::gates {

Result<std::unique_ptr<Grant>> Grant::open(const std::string& device) {
  const int fd = ::open(device.c_str(), O_RDWR | O_CLOEXEC);
  if (fd < 0 && (errno == ENOENT || errno == ENXIO || errno == ENODEV))
    return fail(ErrorCode::not_found, "the kernel module holdfast is not loaded", 0,
                "Run: modprobe holdfast");
  if (fd < 0) return fail(ErrorCode::io, fmt::format("Cannot open {}", device), errno);
  return adopt(fd);
}

Result<std::unique_ptr<Grant>> Grant::adopt(int fd) {
  holdfast_hello hello{};
  const bool answered = ioctl(fd, HOLDFAST_HELLO, &hello) == 0;
  if (answered && hello.abi == HOLDFAST_ABI && (hello.features & HOLDFAST_CAN_GATE) != 0)
    return std::unique_ptr<Grant>(new Grant(fd, hello.token, (hello.features & HOLDFAST_CAN_REVOKE) == 0));
  close(fd);
  return fail(
      ErrorCode::unsupported,
      fmt::format(
          "Cannot use the kernel module holdfast: it has interface version {}, but version {} is needed",
          answered ? std::to_string(hello.abi) : "?", HOLDFAST_ABI),
      0, "Install the module of this release, and reload it");
}

Grant::~Grant() {
  close(fd_);
}

Status Grant::renew(Instant open_until, Instant close_at) {
  // What has closed stays so: the kernel must not do that before everything that could still open them.
  const int64_t open_ns = to_kernel(open_until, Never::later).ns,
                close_ns = to_kernel(close_at, Never::earlier).ns;
  // "Never" is the largest time that there is.
  holdfast_lease lease{};
  lease.open_until = static_cast<__u64>(std::max<int64_t>(open_ns, 0));
  lease.close_at = static_cast<__u64>(std::max({open_ns, close_ns, int64_t{0}}));
  if (ioctl(fd_, HOLDFAST_RENEW, &lease) == 0) return {};
  if (errno == ESTALE)
    return fail(ErrorCode::conflict, "the write gates have closed, because the lease was not renewed in time",
                0, "Find the cause with: holdfast postmortem");
  return fail(ErrorCode::internal, "Cannot renew the lease of the write gates", errno,
              "Read the kernel log with: journalctl -k");
}

static_assert(static_cast<int>(Grant::End::panic) == HOLDFAST_AT_PANIC &&
              static_cast<int>(Grant::End::restart) == HOLDFAST_AT_RESTART &&
              Grant::last_gasps_max == HOLDFAST_GASPS);

Status Grant::set_last_gasp(uint32_t slot, End when, int interface, const std::string& frame) {
  holdfast_last_gasp gasp{};
  gasp.slot = slot;
  gasp.when = static_cast<__u32>(when);
  gasp.interface = frame.empty() ? 0 : static_cast<__u32>(interface);
  gasp.size = static_cast<__u32>(frame.size());
  gasp.frame = reinterpret_cast<uintptr_t>(frame.data());
  if (ioctl(fd_, HOLDFAST_LAST_GASP, &gasp) == 0) return {};
  return fail(errno == ENOTTY || errno == EOPNOTSUPP ? ErrorCode::unsupported : ErrorCode::io,
              fmt::format("Cannot register the panic notification on network interface {}", interface),
              errno);
}

Status Grant::begin_nfs_grace() {
  if (ioctl(fd_, HOLDFAST_NFS_GRACE) == 0) return {};
  return fail(errno == ENOTTY || errno == EOPNOTSUPP ? ErrorCode::unsupported : ErrorCode::io,
              "Cannot start an NFS grace period through the kernel module", errno);
}

}  // namespace holdfast::gates
