// Processes that were killed and do not go away: a thread of theirs waits in the kernel, for a device mostly.
// Such a process never runs code of its own again, but keeps its files open, and with them its locks.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include "base/time/time.h"

namespace holdfast {

// False when nothing of it can run any more: it has ended, or SIGKILL waits for each thread that is left.
bool can_act(pid_t pid);
// Processes that have locked this file (flock), killed ones included.
std::vector<pid_t> lock_holders(const std::string& path);
// It is locked, and nobody who has it can act any more.
bool lock_is_abandoned(const std::string& path);
// Kills whoever has it, and waits until none can act any more. False: some still can after `limit`.
bool end_lock_holders(const std::string& path, Duration limit);

// Waits until a child has ended, at most for `limit`, then kills it and waits a moment more. False: it is
// doomed; it is waited for in the background then. `status` as of waitpid(), 0 for one that is doomed.
bool end_child(pid_t pid, Duration limit, int* status);

// True if a process holds an exclusive flock on the file.
bool is_locked(const std::string& path);

}  // namespace holdfast
