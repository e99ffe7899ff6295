// Forced close from user space, for kernels without the module: a process is made to close its files itself.
// x86-64.
#pragma once

#include <sys/types.h>

#include <cstdint>

namespace holdfast::fs {

struct Injected {
  uint32_t descriptors = 0, mappings = 0;
};

// Stops every thread of `pid`, lets one of them replace what lies on `device`, and lets them go on: then
// descriptors answer EBADF, and mappings SIGBUS. The working directory stays unchanged. Returns 0 or an
// errno: EBUSY a thread cannot be stopped within the limit (it hangs in the kernel, or is traced) and nothing
// was changed; EPERM ptrace is not allowed, or the process may make few system calls only (seccomp); ENOSYS
// another architecture.
//
// For a forked child of a process with threads: system calls only, no allocation.
int inject_close(pid_t pid, dev_t device, int limit_ms, Injected* done);

}  // namespace holdfast::fs
