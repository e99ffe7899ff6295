// Default times of resources, shared by holdfastd and the resource monitor.
#pragma once

#include "base/time/time.h"

namespace holdfast {

inline constexpr Duration pending_timeout_default = Duration::seconds(180);  // PendingTimeout
inline constexpr Duration looks_alive_default = Duration::seconds(5);        // LooksAlivePollInterval
inline constexpr Duration is_alive_default = Duration::seconds(10);          // IsAlivePollInterval
inline constexpr Duration deadlock_timeout_default = Duration::seconds(60);  // DeadlockTimeout

// The first thorough checks come early. A move succeeds after 10 s, so a dead service must fail before then.
inline constexpr int early_checks = 2;
inline constexpr Duration early_check_interval = Duration::milliseconds(4500);

}  // namespace holdfast
