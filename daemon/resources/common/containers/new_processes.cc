#include "resources/common/containers/new_processes.h"

#include <signal.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <utility>

#include "base/io/read_file.h"

namespace holdfast::units {
namespace {

constexpr pid_t born_max = 4096;  // between two calls
constexpr size_t in_a_turn = 4;   // The young processes checked per call.

// Reads the last field of the file.
pid_t last_pid() {
  const std::string load = read_file("/proc/loadavg").value_or("");
  return atoi(load.c_str() + (load.rfind(' ') + 1));
}

// Threads share the sequence of pids.
bool is_process(pid_t pid) {
  return syscall(SYS_tgkill, pid, pid, 0) == 0 || errno == EPERM;
}

}  // namespace

NewProcesses::NewProcesses() : last_(last_pid()) {}

void NewProcesses::meet(pid_t pid, Instant now, std::vector<ProcessInfo>& out) {
  const auto process = read_process(pid);
  if (!process) return;
  young_.push_back({*process, now});
  out.push_back(*process);
}

std::vector<ProcessInfo> NewProcesses::changed(Instant now) {
  std::vector<ProcessInfo> out;
  std::erase_if(young_, [&](const Young& young) { return now > young.since + settled_after; });
  for (size_t left = std::min(young_.size(), in_a_turn); left > 0; --left) {
    const Young before = std::move(young_.front());
    young_.pop_front();
    const auto process = read_process(before.process.pid);
    if (!process) continue;
    young_.push_back({*process, before.since});
    if (process->environment_at != before.process.environment_at ||
        process->command != before.process.command)
      out.push_back(*process);
  }
  for (const pid_t pid : std::exchange(unborn_, {}))
    if (is_process(pid)) meet(pid, now, out);
  const pid_t last = last_pid(), before = std::exchange(last_, last);
  // The pids have wrapped around, or the kernel does not report them.
  if (last < before || last - before > born_max || last == 0) return {ProcessInfo{}};
  for (pid_t pid = before + 1; pid <= last; ++pid)
    if (is_process(pid))
      meet(pid, now, out);
    else
      unborn_.push_back(pid);
  return out;
}

}  // namespace holdfast::units
