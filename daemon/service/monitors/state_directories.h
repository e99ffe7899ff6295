// The state directory of a monitor contains the cleanup record of its active resources, which are stopped
// when the monitor dies. Records of resources that fail to stop move into directories named `left.N`. These
// are valid state directories, so older releases clean them up too.
#pragma once

#include <sys/types.h>

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "service/monitors/pool/monitor_host.h"

namespace holdfast {

// Returns the state directory of the shared monitor, followed by all others.
std::vector<std::string> all_state_directories(const std::string& state_dir);
// Cleans up after a dead monitor (MonitorHost::clear). Blocks for at most 20 s.
Result<FailedStopsByDirectory> clear_directory(const std::string& program, const std::string& state_dir,
                                               const std::string& root);
// Cleans up after all monitors of an earlier incarnation, including monitors that are still stopping their
// resources. `former` is the state directory of release 0.1. `spared` lists the directories of adoptable
// monitors (adoption.h).
Result<FailedStopsByDirectory> clear_all(const std::string& program, const std::string& state_dir,
                                         const std::string& former, const std::set<std::string>& spared = {});
// Retries the resources that failed to stop. Blocks for at most 10 minutes. `begun` receives the pid of the
// cleanup process.
Result<FailedStopsByDirectory> retry_cleanup(const std::string& program,
                                             const std::vector<std::string>& directories, Duration time_limit,
                                             const std::function<void(pid_t)>& begun);

}  // namespace holdfast
