#include "monitor/reaper.h"

#include <sys/wait.h>
#include <unistd.h>

#include <fstream>
#include <map>
#include <set>

#include "base/io/read_file.h"
#include "base/process/process.h"

namespace holdfast::monitor {
namespace {

// Returns the processes for which this process has an open pidfd.
std::set<pid_t> watched_processes() {
  std::set<pid_t> pids;
  for (const auto& descriptor : entries_of("/proc/self/fdinfo")) {
    std::ifstream info(descriptor);
    pid_t pid = 0;
    for (std::string word; info >> word;)
      if (word == "Pid:" && info >> pid) pids.insert(pid);
  }
  return pids;
}

}  // namespace

void reap_strays(Instant now) {
  static std::map<pid_t, Instant> zombies;  // main loop only
  std::map<pid_t, Instant> seen;
  siginfo_t any{};
  if (waitid(P_ALL, 0, &any, WEXITED | WNOHANG | WNOWAIT) != 0 || any.si_pid == 0) return zombies.clear();
  const std::set<pid_t> watched = watched_processes();
  for (const auto& thread : entries_of("/proc/self/task")) {
    std::ifstream children(thread / "children");
    for (pid_t pid; children >> pid;) {
      if (watched.contains(pid)) continue;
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
