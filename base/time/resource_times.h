// Default times of resources, shared by holdfastd and the resource monitor.
#pragma once

#include "base/time/time.h"

namespace holdfast {

inline constexpr Duration pending_timeout_default = Duration::seconds(180);  // PendingTimeout
inline constexpr Duration looks_alive_default = Duration::seconds(5);        // LooksAlivePollInterval
inline constexpr Duration is_alive_default = Duration::seconds(10);          // IsAlivePollInterval
inline constexpr Duration deadlock_timeout_default = Duration::seconds(60);  // DeadlockTimeout

}  // namespace holdfast
