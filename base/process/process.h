// Process identity (a pid alone is not unique), and helper processes with a deadline for calls that may hang.
#pragma once

#include <sys/mman.h>
#include <sys/types.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast {

// Fields of /proc/PID/stat. The pid and `start_ticks` together are unique until the next reboot.
struct ProcessInfo {
  pid_t pid = 0;
  char state = 0;  // 'Z' for a zombie
  pid_t parent = 0;
  pid_t group = 0;
  pid_t session = 0;
  uint64_t start_ticks = 0;
  uint64_t environment_at =
      0;  // another place after each exec; 0: there is none, or this process may not know
  std::string command;
};

std::optional<ProcessInfo> read_process(pid_t pid);
std::vector<pid_t> all_processes();
// True if the process with this pid and start time exists and is not a zombie.
bool runs(pid_t pid, uint64_t start_ticks);
// Returns the contents of /proc/PID/environ. Waits briefly if an exec is in progress.
std::string environment_of(pid_t pid);
// True when the process was started with this environment entry ("NAME=VALUE").
bool has_environment(pid_t pid, const std::string& entry);
// "pid 812 (postgres)".
std::string describe(const ProcessInfo& process);

// Calls `work` in a child process, so that a call that hangs in the kernel does not block the caller. The
// child has this process's memory and may be killed at any moment: `work` makes system calls only (no
// allocation, no locks), and has the kernel write only to its own variables and to a SharedWithHelper. Its
// result (0..255) is returned; after `limit` the child is killed and the error is `timeout`; a child that
// cannot die is left behind and its pid named. `what` completes "... timed out". `keep_waiting` is asked
// about every 20 ms; when it says no the child is killed and the error is `cancelled`.
using KeepWaiting = std::function<bool()>;
Result<int> run_in_helper(const std::function<int()>& work, Duration limit, const std::string& what,
                          const KeepWaiting& keep_waiting = {});

// Like run_in_helper(), but forks, so `work` has no restrictions. The process must be single-threaded.
Result<int> run_in_copy(const std::function<int()>& work, Duration limit, const std::string& what);
// Unblocks all signals and removes all handlers. Call it in a child before exec.
void reset_signals();

// Returns the number of unkillable helpers that the calling thread has abandoned.
uint64_t helpers_left_behind();

// Zero-initialized memory in which a helper returns plain data. It is deliberately leaked if the helper was
// abandoned, because the system call may still complete.
template <typename T>
class SharedWithHelper {
 public:
  SharedWithHelper()
      : memory_(mmap(nullptr, sizeof(T), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0)) {}
  ~SharedWithHelper() {
    if (*this && helpers_left_behind() == left_before_) munmap(memory_, sizeof(T));
  }
  SharedWithHelper(const SharedWithHelper&) = delete;
  SharedWithHelper& operator=(const SharedWithHelper&) = delete;
  explicit operator bool() const { return memory_ != MAP_FAILED; }
  T* get() const { return static_cast<T*>(memory_); }

 private:
  void* memory_;
  const uint64_t left_before_ = helpers_left_behind();
};

using OutputSink = std::function<void(std::string_view)>;
struct ProgramOptions {
  std::vector<std::string> environment;  // inherited if empty
  std::string input;
  OutputSink on_output;  // receives all output as it arrives
};
struct ProgramOutcome {
  int exit_code = 0;   // 128 + signal when killed
  std::string output;  // stdout and stderr together, cut at 16 KiB
};
// Runs a program (argv[0] is looked up in PATH) with a deadline; the error is `not_found` when it cannot be
// executed.
Result<ProgramOutcome> run_program(const std::vector<std::string>& argv, Duration limit,
                                   const KeepWaiting& keep_waiting = {}, const ProgramOptions& options = {});

}  // namespace holdfast
