// Handles killed processes that do not exit because a thread is blocked in the kernel, usually on a device.
// Such a process never runs its own code again, but keeps its files and locks.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include "base/time/time.h"

namespace holdfast {

// Returns false if the process has exited, or if SIGKILL is pending for all its threads.
bool can_act(pid_t pid);
// Returns the processes that hold a flock on the file, including killed processes.
std::vector<pid_t> lock_holders(const std::string& path);
// Returns true if the file is locked only by processes that can no longer run.
bool lock_is_abandoned(const std::string& path);
// Kills the processes that hold the lock. Returns false if any of them can still run after `limit`.
bool end_lock_holders(const std::string& path, Duration limit);

// Waits up to `limit` for a child to exit, then kills it. Returns false if the child is unkillable; it is
// then reaped in the background and `status` is 0. Otherwise `status` is that of waitpid().
bool end_child(pid_t pid, Duration limit, int* status);

// True if a process holds an exclusive flock on the file.
bool is_locked(const std::string& path);

}  // namespace holdfast
