#include "service/monitors/spawn.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <unistd.h>

extern char** environ;

namespace holdfast {

Result<pid_t> spawn_monitor(std::vector<std::string> args, int socket, int gates) {
  std::vector<char*> argv;
  for (auto& a : args) argv.push_back(a.data());
  argv.push_back(nullptr);
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  if (socket >= 0) posix_spawn_file_actions_adddup2(&actions, socket, 3);
  // Out of the way of 3.
  const int gates_copy = gates >= 0 ? fcntl(gates, F_DUPFD_CLOEXEC, 10) : -1;
  if (gates_copy >= 0) posix_spawn_file_actions_adddup2(&actions, gates_copy, 4);
  // Nothing else of the service: one that hangs in the kernel would keep its ports.
  posix_spawn_file_actions_addclosefrom_np(&actions, socket < 0 ? 3 : gates_copy < 0 ? 4 : 5);
  // The monitor must not inherit the service's blocked signals.
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t none, all;
  sigemptyset(&none);
  sigfillset(&all);
  sigdelset(&all, SIGKILL);
  sigdelset(&all, SIGSTOP);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setsigdefault(&attributes, &all);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  pid_t pid = -1;
  int error = posix_spawn(&pid, argv[0], &actions, &attributes, argv.data(), environ);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&actions);
  if (gates_copy >= 0) close(gates_copy);
  if (error != 0)
    return fail(ErrorCode::io, "the resource monitor " + args[0] + " cannot be started", error,
                "is the package complete?");
  return pid;
}

}  // namespace holdfast
