// Whom systemd is starting.
#pragma once

#include "base/process/process.h"

namespace holdfast::units {

// True for a process that systemd has begun and that has not executed its program yet: systemd may be waiting
// for it to do so.
bool is_being_started(const ProcessInfo& process);

}  // namespace holdfast::units
