#include "monitor/reaper.h"

#include <sys/wait.h>
#include <unistd.h>

#include <fstream>
#include <map>

#include "base/io/read_file.h"
#include "base/process/process.h"

namespace holdfast::monitor {

void reap_strays(Instant now) {
  static std::map<pid_t, Instant> zombies;  // main loop only
  std::map<pid_t, Instant> seen;
  siginfo_t any{};
  if (waitid(P_ALL, 0, &any, WEXITED | WNOHANG | WNOWAIT) != 0 || any.si_pid == 0) return zombies.clear();
  for (const auto& thread : entries_of("/proc/self/task")) {
    std::ifstream children(thread / "children");
    for (pid_t pid; children >> pid;) {
      auto info = read_process(pid);
      if (!info || info->state != 'Z') continue;
      auto first = zombies.contains(pid) ? zombies[pid] : now;
      if (now - first >= Duration::seconds(10)) {
        waitpid(pid, nullptr, WNOHANG);
      } else {
        seen[pid] = first;
      }
    }
  }
  zombies = std::move(seen);
}

}  // namespace holdfast::monitor
