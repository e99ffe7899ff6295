#include "monitor/watchdog.h"

#include <fcntl.h>
#include <linux/watchdog.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

namespace holdfast::monitor {

Result<std::unique_ptr<Watchdog>> Watchdog::arm(const std::string& device, Duration timeout) {
  const int fd = open(device.c_str(), O_WRONLY | O_CLOEXEC);
  if (fd < 0 && errno == EBUSY)
    return fail(ErrorCode::busy, fmt::format("Cannot arm the watchdog {}: another program uses it", device),
                0, "Turn off RuntimeWatchdogSec= of systemd, or set another device in [watchdog]");
  if (fd < 0)
    return fail(errno == ENOENT ? ErrorCode::not_found : ErrorCode::io,
                fmt::format("Cannot arm the watchdog {}", device), errno, "Load the driver of the watchdog");
  std::unique_ptr<Watchdog> made(new Watchdog(fd));
  const int wanted = static_cast<int>(timeout.ms() / 1000);
  int seconds = wanted;
  // Some have one timeout. Nothing may disarm them either (nowayout): opened once, they want to be petted.
  if (ioctl(fd, WDIOC_SETTIMEOUT, &seconds) != 0 && ioctl(fd, WDIOC_GETTIMEOUT, &seconds) != 0) {
    const int why = errno;
    made->disarm();
    return fail(ErrorCode::unsupported, fmt::format("Cannot arm {}: the device is not a watchdog", device),
                why);
  }
  made->interval_ = Duration::seconds(std::clamp(seconds, 1, wanted)) / 5;
  if (seconds > wanted)
    made->remark_ =
        fmt::format("The watchdog {} has a timeout of {} s instead of {} s. Set timeout = {} in [watchdog]",
                    device, seconds, wanted, seconds);
  return made;
}

Watchdog::~Watchdog() {
  if (fd_ >= 0) close(fd_);
}

void Watchdog::pet(Instant now) {
  if (now < due_ || fd_ < 0) return;
  due_ = now + interval_;
  (void)ioctl(fd_, WDIOC_KEEPALIVE, 0);  // when that fails the machine is reset: as it should be
}

void Watchdog::disarm() {
  if (fd_ < 0) return;
  (void)!write(fd_, "V", 1);  // only then does closing it stop it
  close(fd_);
  fd_ = -1;
}

}  // namespace holdfast::monitor
