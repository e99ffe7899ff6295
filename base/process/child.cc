#include "base/process/child.h"
#include <sched.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>
#include <algorithm>
#include <csignal>

#include "base/system/distribution.h"
#include "base/system/libc.h"

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/asan_interface.h>
#endif

namespace holdfast {

namespace {

// Returns 0 or an errno. `spare` is the first of the numbers that the detour of the descriptors can use.
#if __GLIBC_PREREQ(2, 34)
int spawn_program(pid_t* pid, const char* path, char* const* argv, char* const* environment,
                  const std::vector<int>& descriptors, int spare) {
  const int count = static_cast<int>(descriptors.size());
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  // The detour keeps one descriptor from overwriting the source of another.
  for (int i = 0; i < count; ++i) posix_spawn_file_actions_adddup2(&actions, descriptors[i], spare + i);
  for (int i = 0; i < count; ++i) posix_spawn_file_actions_adddup2(&actions, spare + i, i);
  posix_spawn_file_actions_addclosefrom_np(&actions, count);

  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigfillset(&signals);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);

  const int error = posix_spawn(pid, path, &actions, &attributes, argv, environment);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&actions);
  return error;
}
#else
// The posix_spawn() of this glibc cannot close the remaining descriptors.
int spawn_program(pid_t* pid, const char* path, char* const* argv, char* const* environment,
                  const std::vector<int>& descriptors, int spare) {
  const int count = static_cast<int>(descriptors.size());
  int error = 0;
  const auto execute = [&] {
    bool ready = true;
    for (int i = 0; i < count; ++i) ready = ready && dup2(descriptors[i], spare + i) >= 0;
    for (int i = 0; i < count; ++i) ready = ready && dup2(spare + i, i) >= 0;
    for (int number = 1; number < NSIG; ++number) signal(number, SIG_DFL);
    sigset_t none;
    sigemptyset(&none);
    if (ready && close_descriptors_from(count) == 0 && sigprocmask(SIG_SETMASK, &none, nullptr) == 0)
      execve(path, argv, environment);
    error = errno;
    return 127;
  };
  *pid = clone_child(execute, CLONE_VM | CLONE_VFORK);
  if (*pid < 0) return errno;
  if (error != 0) waitpid(*pid, nullptr, 0);
  return error;
}
#endif

}  // namespace

Result<pid_t> start_program(const std::string& path, const std::vector<std::string>& argv,
                            const std::vector<int>& descriptors, const std::vector<std::string>& variables) {
  std::vector<std::string> environment = variables;
  for (char** variable = environ; *variable != nullptr; ++variable) environment.emplace_back(*variable);
  int spare = static_cast<int>(descriptors.size());
  for (const int fd : descriptors) spare = std::max(spare, fd + 1);
  pid_t pid = -1;
  if (const int error = spawn_program(&pid, path.c_str(), c_strings(argv).data(),
                                      c_strings(environment).data(), descriptors, spare);
      error != 0)
    return fail(ErrorCode::io, "Cannot start " + argv[0], error,
                "Check the installation with: " + distribution_value("verify-holdfast"));
  return pid;
}

pid_t fork_child(const std::function<int()>& work) {
  const pid_t pid = fork();
  if (pid == 0) _exit(work() & 0xff);
  return pid;
}

#ifdef __SANITIZE_THREAD__
// The thread sanitizer treats clone() as fork(), which breaks a parent that shares its memory. It does not
// intercept this alias.
extern "C" int unobserved_clone(int (*)(void*), void*, int, void*, ...) noexcept __asm__("__clone");
#define clone (flags & CLONE_VM ? unobserved_clone : clone)
#endif

pid_t clone_child(const std::function<int()>& work, int flags, size_t extra_stack) {
  // The stack is not on the heap, whose pages are locked and never returned.
  const size_t bytes = (size_t{512} * 1024 + extra_stack) & ~size_t{15};
  void* stack = mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
  if (stack == MAP_FAILED) return -1;
  sigset_t all, before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  const auto run = [](void* function) { return (*static_cast<const std::function<int()>*>(function))(); };
  const pid_t pid = clone(run, static_cast<char*>(stack) + bytes, flags | SIGCHLD,
                          const_cast<std::function<int()>*>(&work));
  const int error = errno;
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
#ifdef __SANITIZE_ADDRESS__
  ASAN_UNPOISON_MEMORY_REGION(stack, bytes);  // the frames of a child that called exec never return
#endif
  munmap(stack, bytes);
  errno = error;
  return pid;
}

std::vector<char*> c_strings(const std::vector<std::string>& strings) {
  std::vector<char*> out;
  out.reserve(strings.size() + 1);
  for (const auto& s : strings) out.push_back(const_cast<char*>(s.c_str()));
  out.push_back(nullptr);
  return out;
}

Descriptor open_pidfd(pid_t pid) {
  return Descriptor(static_cast<int>(syscall(__NR_pidfd_open, pid, 0)));
}

}  // namespace holdfast
