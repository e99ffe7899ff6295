// Finds processes that are new, or have become another program in their first moments, without a look at all
// of them: the kernel hands out their numbers in order.
#pragma once

#include <sys/types.h>

#include <deque>
#include <vector>

#include "base/process/process.h"
#include "base/time/time.h"

namespace holdfast::units {

// A process that has run for so long does not become another program any more.
inline constexpr Duration settled_after = Duration::seconds(2);

class Newborn {
 public:
  Newborn();
  // Since the last call. One with pid 0: some may have been missed.
  std::vector<ProcessInfo> changed(Instant now);

 private:
  struct Young {
    ProcessInfo process;
    Instant since;
  };
  void meet(pid_t pid, Instant now, std::vector<ProcessInfo>& out);

  pid_t last_;
  std::vector<pid_t> unborn_;  // a number is taken before its process can be seen
  std::deque<Young> young_;
};

}  // namespace holdfast::units
