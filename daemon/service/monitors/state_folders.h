// The state folders of monitors: each has the ledger of what its monitor has active, and is swept when that
// is gone. What cannot be ended is set aside into folders `left.N` beside those of the monitors: a release
// that does not know them sweeps them as what they are, the state folders of monitors.
#pragma once

#include <sys/types.h>

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "service/monitors/pool/monitor_host.h"

namespace holdfast {

// That of the shared monitor, and all others.
std::vector<std::string> all_folders(const std::string& state_dir);
// Sweeps the folder of a monitor that is gone (MonitorHost::clear). Blocking, for 20 s at most.
Result<LeftByFolder> clear_folder(const std::string& program, const std::string& state_dir,
                                  const std::string& root);
// The same of all monitors of an earlier life, those that still end their resources included. `former`: where
// the folders were up to release 0.1. `spared`: those of monitors that run on (survivors.h).
Result<LeftByFolder> clear_all(const std::string& program, const std::string& state_dir,
                               const std::string& former, const std::set<std::string>& spared = {});
// Sweeps what was set aside once more. Blocking, for 10 minutes at most; `begun` is told the sweep's process.
Result<LeftByFolder> sweep_again(const std::string& program, const std::vector<std::string>& folders,
                                 Duration patience, const std::function<void(pid_t)>& begun);

}  // namespace holdfast
