// Finds new processes and their early execs without a full scan. It relies on the kernel assigning pids in
// order.
#pragma once

#include <sys/types.h>

#include <deque>
#include <vector>

#include "base/process/process.h"
#include "base/time/time.h"

namespace holdfast::units {

// A process of this age is no longer expected to exec.
inline constexpr Duration settled_after = Duration::seconds(2);

class NewProcesses {
 public:
  NewProcesses();
  // Returns the changes since the last call. Pid 0 means that some may be missing.
  std::vector<ProcessInfo> changed(Instant now);

 private:
  struct Young {
    ProcessInfo process;
    Instant since;
  };
  void meet(pid_t pid, Instant now, std::vector<ProcessInfo>& out);

  pid_t last_;
  std::vector<pid_t> unborn_;  // Pids that are assigned but not yet visible.
  std::deque<Young> young_;
};

}  // namespace holdfast::units
