// Recognizes watchdog drivers that accept a timeout, but may never reset the machine.
#pragma once

#include <string_view>

#include "base/error.h"

namespace holdfast {

// On QEMU's q35 machines, this file has the vendor ID of the emulated chipset.
inline constexpr const char* chipset_vendor_file = "/sys/bus/pci/devices/0000:00:1f.0/subsystem_vendor";
inline constexpr const char* qemu_vendor = "0x1af4";

// Fails with the cause and a hint if the driver cannot be trusted. `identity` is the name that it reports.
Status check_watchdog_driver(std::string_view identity);

}  // namespace holdfast
