#include "ops/session/follow.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

namespace holdfast::ops {
namespace {

constexpr int64_t look_every_ms = 1000;
constexpr size_t line_bytes_max = 64 << 10;  // of a program that ends none

int64_t monotonic_ms() {
  timespec t{};
  clock_gettime(CLOCK_MONOTONIC, &t);
  return int64_t{t.tv_sec} * 1000 + t.tv_nsec / 1'000'000;
}

bool has_ended(pid_t pid) {
  siginfo_t about{};
  return waitid(P_PID, static_cast<id_t>(pid), &about, WEXITED | WNOHANG | WNOWAIT) == 0 &&
         about.si_pid == pid;
}

}  // namespace

ProgramEnd run_to(const std::vector<std::string>& argv, Duration limit,
                  const std::function<void(std::string_view)>& take) {
  ProgramEnd result;
  int pipe_fds[2];
  if (pipe2(pipe_fds, O_CLOEXEC) != 0) return {126};
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0);
  posix_spawn_file_actions_adddup2(&actions, pipe_fds[1], 1);
  posix_spawn_file_actions_adddup2(&actions, pipe_fds[1], 2);
  std::vector<char*> words;
  for (const auto& word : argv) words.push_back(const_cast<char*>(word.c_str()));
  words.push_back(nullptr);
  pid_t pid = 0;
  int failed = posix_spawnp(&pid, words[0], &actions, nullptr, words.data(), environ);
  posix_spawn_file_actions_destroy(&actions);
  close(pipe_fds[1]);
  if (failed) {
    close(pipe_fds[0]);
    return {127};
  }
  int64_t until = monotonic_ms() + limit.ms();
  for (;;) {
    int64_t left = until - monotonic_ms();
    if (left <= 0) {
      kill(pid, SIGKILL);
      result.late = true;
      break;
    }
    pollfd p{pipe_fds[0], POLLIN, 0};
    if (poll(&p, 1, static_cast<int>(std::min(left, look_every_ms))) == 0) {
      if (has_ended(pid)) break;  // something that it has started keeps the pipe
      continue;
    }
    char buffer[65536];
    ssize_t n = read(pipe_fds[0], buffer, sizeof buffer);
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) break;
    take({buffer, static_cast<size_t>(n)});
  }
  close(pipe_fds[0]);
  int status = 0;
  until = std::max(until, monotonic_ms()) + 1000;
  pid_t waited = 0;
  while ((waited = waitpid(pid, &status, WNOHANG)) == 0 && monotonic_ms() < until) poll(nullptr, 0, 5);
  result.exit_code = waited != pid ? 137 : WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  return result;
}

ProgramEnd follow(const std::vector<std::string>& argv, Duration limit,
                  const std::function<void(const std::string& line)>& tell) {
  std::string begun;  // a line that has not ended yet
  const ProgramEnd result = run_to(argv, limit, [&](std::string_view part) {
    begun.append(part);
    size_t start = 0;
    for (size_t end; (end = begun.find('\n', start)) != std::string::npos; start = end + 1)
      tell(begun.substr(start, end - start));
    begun.erase(0, start);
    if (begun.size() >= line_bytes_max) tell(std::exchange(begun, {}));
  });
  if (!begun.empty()) tell(begun);
  return result;
}

}  // namespace holdfast::ops
