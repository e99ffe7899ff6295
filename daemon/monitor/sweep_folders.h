// `holdfast-monitor --sweep`: removes what killed monitors left active on this machine. Run by the service.
#pragma once

#include <string>
#include <vector>

#include "base/time/time.h"

namespace holdfast::monitor {

// What ends a resource that is no process, such as `stop` of an agent, gets so long.
inline constexpr Duration command_patience_default = Duration::seconds(5);

// Waits up to 5 s for the locks of monitors that are still ending their resources, then removes what their
// ledgers name. Exit status 0 = nothing is left, 20 = something could not be ended (it stays in its ledger,
// each entry with the reason), 2 = a ledger is damaged.
int sweep_folders(const std::vector<std::string>& state_dirs, Duration command_time_limit);

}  // namespace holdfast::monitor
