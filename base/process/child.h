// The only code that creates processes. To run a program to its end, use run_program() of process.h.
#pragma once
#include <sys/types.h>
#include <functional>
#include <string>
#include <vector>
#include "base/io/local_socket.h"

namespace holdfast {

// Starts a program with default signal handling. The program's descriptor N is `descriptors[N]`; all others
// are closed. `variables` are NAME=VALUE pairs that the environment lacks.
// The caller must reap the child.
Result<pid_t> start_program(const std::string& path, const std::vector<std::string>& argv,
                            const std::vector<int>& descriptors,
                            const std::vector<std::string>& variables = {});

// Runs `work` in a forked copy of this process, which exits with the result. Returns the pid, or -1 with
// errno.
pid_t fork_child(const std::function<int()>& work);
// The same with clone(2) flags; CLONE_VM needs CLONE_VFORK. All signals are blocked in the child, so that no
// handler of the parent runs there. `extra_stack` is added to a stack of 512 KiB.
pid_t clone_child(const std::function<int()>& work, int flags, size_t extra_stack = 0);

// Returns the null-terminated array for exec. It points into `strings`.
std::vector<char*> c_strings(const std::vector<std::string>& strings);
Descriptor open_pidfd(pid_t pid);

}  // namespace holdfast
