#include "monitor/watchdog.h"

#include <fcntl.h>
#include <linux/watchdog.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "base/io/file_io.h"
#include "base/io/read_file.h"
#include "base/strings.h"
#include "base/system/watchdog_driver.h"
#include "base/text/utf8.h"

namespace holdfast::monitor {

Result<WatchdogDevice::Armed> Watchdog::open_device(Duration timeout) {
  const int fd = open(device_.c_str(), O_WRONLY | O_CLOEXEC);
  if (fd < 0 && errno == EBUSY)
    return fail(ErrorCode::busy, fmt::format("Cannot arm the watchdog {}: another program uses it", device_),
                0, "Turn off RuntimeWatchdogSec= of systemd, or set another device in [watchdog]");
  if (fd < 0)
    return fail(errno == ENOENT ? ErrorCode::not_found : ErrorCode::io,
                fmt::format("Cannot arm the watchdog {}", device_), errno, "Load the driver of the watchdog");
  descriptor_ = Descriptor(fd);
  const int wanted = static_cast<int>(timeout.ms() / 1000);
  int seconds = wanted;
  // Some devices have a fixed timeout. With nowayout they cannot be disarmed either, so they must be fed.
  if (ioctl(fd, WDIOC_SETTIMEOUT, &seconds) != 0 && ioctl(fd, WDIOC_GETTIMEOUT, &seconds) != 0) {
    const int why = errno;
    disarm();
    return fail(ErrorCode::unsupported, fmt::format("Cannot arm {}: the device is not a watchdog", device_),
                why);
  }
  watchdog_info info{};
  const bool has_info = ioctl(fd, WDIOC_GETSUPPORT, &info) == 0;
  const std::string identity(std::begin(info.identity), std::ranges::find(info.identity, 0));
  if (const Status trusted = check_watchdog_driver(identity); !trusted) {
    disarm();
    return fail(ErrorCode::unsupported,
                fmt::format("Cannot arm the watchdog {}: {}", device_, trusted.error().message), 0,
                trusted.error().hint);
  }
  if (seconds > wanted)
    warning_ =
        fmt::format("The watchdog {} has a timeout of {} s instead of {} s. Set timeout = {} in [watchdog]",
                    to_utf8(device_), seconds, wanted, seconds);
  // Without "magic close", the kernel stops the device whenever its descriptor is closed. ipmi_watchdog has
  // that feature, but reports no options.
  const bool has_magic_close = has_info && ((info.options & WDIOF_MAGICCLOSE) != 0 || identity == "IPMI");
  return Armed{Duration::seconds(std::max(seconds, 1)), has_magic_close};
}

std::optional<WatchdogDevice::Armed> Watchdog::arm(Duration timeout) {
  const auto armed = open_device(timeout);
  if (armed) return *armed;
  warning_ = fmt::format("{}. No watchdog resets this node if it hangs", to_utf8(armed.error().text()));
  return std::nullopt;
}

void Watchdog::feed() {
  (void)ioctl(descriptor_.get(), WDIOC_KEEPALIVE, 0);  // A failure resets the machine, which is safe.
}

void Watchdog::disarm() {
  (void)!write(descriptor_.get(), "V", 1);  // "magic close"
  descriptor_ = Descriptor();
}

// An unreadable file counts as a promise of the configured timeout.
Duration Watchdog::load_promise() {
  constexpr int unknown_s = 86'400;
  const auto text = read_file(promise_path_);
  if (!text && text.error().code == ErrorCode::not_found) return {};
  return Duration::seconds(std::max(to_number<int>(text.value_or("")).value_or(unknown_s), 1));
}

Status Watchdog::store_promise(Duration timeout) {
  if (timeout.ns == 0) return remove_file(promise_path_);
  return replace_file(promise_path_, std::to_string(timeout.ms() / 1000), 0600);
}

}  // namespace holdfast::monitor
