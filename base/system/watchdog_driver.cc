#include "base/system/watchdog_driver.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <string>

#include "base/io/local_socket.h"
#include "base/io/read_file.h"
#include "base/system/modprobe.h"

namespace holdfast {
namespace {

// softdog does not show its options in /sys, but logs them when it loads. Once the kernel has overwritten that
// message, only the configuration remains.
bool softdog_ignores_timeout() {
  constexpr std::string_view prefix = ";softdog: initialized. soft_noboot=";
  std::string value = module_option("", "softdog", "soft_noboot").value_or("0");
  const Descriptor kernel_log(open("/dev/kmsg", O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  std::array<char, 8192> buffer{};
  // Each read returns one message. EPIPE means that the kernel has overwritten some meanwhile.
  for (ssize_t size = 0;
       (size = read(kernel_log.get(), buffer.data(), buffer.size())) > 0 || (size < 0 && errno == EPIPE);) {
    const std::string_view message(buffer.data(), static_cast<size_t>(std::max<ssize_t>(size, 0)));
    if (const size_t start = message.find(prefix); start != std::string_view::npos)
      value = message.substr(start + prefix.size(), 1);
  }
  return value != "0";
}

Status refuse_option(const std::string& option) {
  return fail(ErrorCode::unsupported, "the driver has the option " + option, 0,
              "Remove the option from /etc/modprobe.d or the kernel's command line, and reboot");
}

}  // namespace

Status check_watchdog_driver(std::string_view identity) {
  if (identity == "Software Watchdog" && softdog_ignores_timeout()) return refuse_option("soft_noboot");
  if (identity == "IPMI" &&
      read_file("/sys/module/ipmi_watchdog/parameters/action").value_or("").starts_with("none"))
    return refuse_option("action=none");
  // QEMU's property ICH9-LPC.noreboot decides, which a guest cannot read. It is on by default before QEMU 8.0.
  if (identity == "iTCO_wdt" && read_file(chipset_vendor_file).value_or("").starts_with(qemu_vendor))
    return fail(ErrorCode::unsupported, "QEMU's chipset timer (iTCO_wdt) may never reset the machine", 0,
                "Repeat 'holdfast setup', which replaces the device, and restart holdfastd");
  return {};
}

}  // namespace holdfast
