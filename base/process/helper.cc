// Helper processes (process.h) share the memory of their parent. Copying the memory of a monitor takes longer
// with every resource, and causes page faults in its main loop.
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <semaphore.h>
#include <signal.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <sys/ioctl.h>
#include <algorithm>
#include <array>
#include <atomic>
#include <cstring>
#include <memory>

#include "base/io/file_io.h"
#include "base/io/local_socket.h"
#include "base/process/child.h"
#include "base/process/process.h"
#include "base/strings.h"
#include "base/system/libc.h"
#include "base/threads/thread_pool.h"
#include "base/time/clock.h"

namespace holdfast {
namespace {

// The thread sanitizer treats every clone() as a fork(), and reinitializes itself in the child.
#ifdef __SANITIZE_THREAD__
constexpr int sharing = 0;
#else
constexpr int sharing = CLONE_VM | CLONE_VFORK;
#endif

thread_local uint64_t left_behind = 0;

// A child process that runs `work`. It borrows the stack and errno of a suspended thread. That thread lives
// as long as the child, even if this object is destroyed first.
class Helper {
 public:
  explicit Helper(std::function<int()> work) {
    spawn_arguments_->work = std::move(work);
    sem_init(&spawn_arguments_->known, 0, 0);
    lane_.post([spawn_arguments = spawn_arguments_] { spawn_child(*spawn_arguments); });
    while (sem_wait(&spawn_arguments_->known) != 0) continue;
  }
  pid_t pid() const { return spawn_arguments_->pid; }  // -1 if the child could not be created
  int error() const { return spawn_arguments_->error; }

 private:
  struct SpawnArguments {
    std::function<int()> work;
    sem_t known;
    std::atomic<pid_t> pid = -1;
    std::atomic<int> error = 0;
  };

  static int become(SpawnArguments& spawn_arguments) {
    spawn_arguments.pid = static_cast<pid_t>(syscall(SYS_getpid));
    sem_post(&spawn_arguments.known);
    reset_signals();
    return spawn_arguments.work() & 0xff;
  }

  // Returns when the child has called exec or has exited.
  static void spawn_child(SpawnArguments& spawn_arguments) {
    const pid_t pid = clone_child([&spawn_arguments] { return become(spawn_arguments); }, sharing);
    spawn_arguments.error = errno;
    spawn_arguments.pid = pid;
    sem_post(&spawn_arguments.known);
  }

  const std::shared_ptr<SpawnArguments> spawn_arguments_ = std::make_shared<SpawnArguments>();
  WorkerThread lane_{"helper"};  // stays alive, because a program may ask to die with its parent thread
};

enum class Waited { ended, late, cancelled };

// Reads `pipe_fd` until the child exits or the deadline passes. Sets `status` if the child has exited.
Waited wait_until(pid_t pid, int pipe_fd, Instant deadline, const KeepWaiting& keep_waiting,
                  const OutputSink& output, int* status) {
  bool open_pipe = pipe_fd >= 0;
  int nap_ms = 1;  // poll the child, because grandchildren may keep the pipe open
  while (true) {
    if (waitpid(pid, status, WNOHANG) == pid) return Waited::ended;
    int64_t left_ms = (deadline - uptime_now()).ms();
    if (left_ms <= 0) return Waited::late;
    if (keep_waiting && !keep_waiting()) return Waited::cancelled;
    pollfd p{open_pipe ? pipe_fd : -1, POLLIN, 0};
    poll(&p, 1, static_cast<int>(std::min<int64_t>(left_ms, open_pipe ? 20 : nap_ms)));
    nap_ms = std::min(nap_ms * 2, 20);
    if (p.revents == 0) continue;
    char chunk[4096];
    ssize_t n = read(pipe_fd, chunk, sizeof chunk);
    if (n <= 0) {
      open_pipe = false;
    } else {
      output({chunk, static_cast<size_t>(n)});
    }
  }
}

// Kills the helper and waits briefly. Returns false if the helper is blocked in the kernel.
bool kill_helper(pid_t pid) {
  kill(pid, SIGKILL);
  int status = 0;
  return wait_until(pid, -1, uptime_now() + Duration::milliseconds(200), {}, nullptr, &status) ==
         Waited::ended;
}

// Kills the descendants of a program, which would otherwise keep its devices and files open. Each process is
// stopped before its children are listed, so that it cannot start another.
void kill_descendants(pid_t program) {
  std::vector<pid_t> family{program};
  kill(program, SIGSTOP);
  for (size_t known = 0; known < family.size();) {
    known = family.size();
    for (const pid_t pid : all_processes()) {
      const auto process = read_process(pid);
      if (!process || !is_in(process->parent, family) || is_in(pid, family)) continue;
      kill(pid, SIGSTOP);
      family.push_back(pid);
    }
  }
  for (size_t i = family.size() - 1; i > 0; --i) kill(family[i], SIGKILL);
}

std::unexpected<Error> not_ended(Waited how, pid_t pid, Duration limit, const std::string& what) {
  bool cancelled = how == Waited::cancelled;
  std::string text =
      what + (cancelled ? " was cancelled" : fmt::format(" timed out after {} ms", limit.ms()));
  if (!kill_helper(pid)) {
    ++left_behind;
    text += fmt::format("; the helper process (pid {}) is blocked in the kernel and cannot be killed", pid);
  }
  return fail(cancelled ? ErrorCode::cancelled : ErrorCode::timeout, text);
}

Result<int> await_helper(pid_t pid, Duration limit, const std::string& what,
                         const KeepWaiting& keep_waiting) {
  int status = 0;
  if (auto how = wait_until(pid, -1, uptime_now() + limit, keep_waiting, nullptr, &status);
      how != Waited::ended)
    return not_ended(how, pid, limit, what);
  if (!WIFEXITED(status))
    return fail(ErrorCode::internal,
                fmt::format("the helper for {} was killed by signal {}", what, WTERMSIG(status)));
  return WEXITSTATUS(status);
}

// A thread that acts for a user has only the effective ids of that user. The program must not regain the
// others.
bool drop_other_ids() {
  const uid_t user = geteuid();
  const gid_t group = getegid();
  return user == getuid() ||
         (syscall(SYS_setresgid, group, group, group) == 0 && syscall(SYS_setresuid, user, user, user) == 0);
}

// A file in memory, so that writing never waits for the program.
Result<Descriptor> open_input(const std::string& text) {
  Descriptor file(text.empty() ? open("/dev/null", O_RDWR | O_CLOEXEC) : memfd_create("input", MFD_CLOEXEC));
  if (file.get() < 0) return file_error("open", "the input of a program");
  RETURN_IF_ERROR(write_all(file.get(), text, "the input of a program"));
  lseek(file.get(), 0, SEEK_SET);
  return file;
}

// A helper that hangs must not keep holdfastd's socket or a lock file open.
void close_inherited() {
  close_descriptors_from(3);
}

}  // namespace

void reset_signals() {
  for (int number = 1; number < NSIG; ++number) {
    struct sigaction action {};
    if (sigaction(number, nullptr, &action) != 0 || action.sa_handler == SIG_DFL) continue;
    if (action.sa_handler != SIG_IGN || number == SIGPIPE) signal(number, SIG_DFL);
  }
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, nullptr);
}

uint64_t helpers_left_behind() {
  return left_behind;
}

Result<int> run_in_helper(const std::function<int()>& work, Duration limit, const std::string& what,
                          const KeepWaiting& keep_waiting) {
  const Helper helper([&work] {
    close_inherited();
    return work();
  });
  if (helper.pid() < 0)
    return fail(ErrorCode::internal, fmt::format("Cannot start a helper process for {}", what),
                helper.error());
  return await_helper(helper.pid(), limit, what, keep_waiting);
}

Result<int> run_in_copy(const std::function<int()>& work, Duration limit, const std::string& what) {
  const pid_t pid = fork_child([&work] {
    close_inherited();
    reset_signals();
    return work();
  });
  if (pid < 0)
    return fail(ErrorCode::internal, fmt::format("Cannot start a helper process for {}", what), errno);
  return await_helper(pid, limit, what, {});
}

Result<ProgramOutcome> run_program(const std::vector<std::string>& argv, Duration limit,
                                   const KeepWaiting& keep_waiting, const ProgramOptions& options) {
  HOLDFAST_TRY(const Descriptor input, open_input(options.input));
  std::array<int, 2> ends{};
  if (argv.empty() || pipe2(ends.data(), O_CLOEXEC) != 0)
    return fail(ErrorCode::internal, "Cannot create a pipe to run a program", errno);
  const Descriptor output(ends[0]);
  const auto arguments = c_strings(argv), environment = c_strings(options.environment);
  const Helper helper([&] {
    dup2(input.get(), 0);
    dup2(ends[1], 1);
    dup2(ends[1], 2);
    close_inherited();
    if (drop_other_ids())
      execvpe(arguments[0], arguments.data(), options.environment.empty() ? environ : environment.data());
    if (errno == ENOENT) return 127;
    const std::string_view cause = errno_description(errno);
    (void)!write(2, cause.data(), cause.size());
    return 126;
  });
  close(ends[1]);  // the child has descriptors of its own
  if (helper.pid() < 0)
    return fail(ErrorCode::internal, fmt::format("Cannot start {}", argv[0]), helper.error());

  ProgramOutcome outcome;
  const OutputSink collect = [&](std::string_view part) {
    if (outcome.output.size() < 16384) outcome.output += part;
    if (options.on_output) options.on_output(part);
  };
  int status = 0;
  if (auto how = wait_until(helper.pid(), output.get(), uptime_now() + limit, keep_waiting, collect, &status);
      how != Waited::ended) {
    kill_descendants(helper.pid());
    return not_ended(how, helper.pid(), limit, argv[0]);
  }
  // Read only what is in the pipe now: a process that the program left behind may write for ever.
  int pending = 0;
  ioctl(output.get(), FIONREAD, &pending);
  if (std::string rest(pending, '\0'); pending > 0 && read(output.get(), rest.data(), rest.size()) == pending)
    collect(rest);
  outcome.output.resize(std::min<size_t>(outcome.output.size(), 16384));
  outcome.exit_code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  if (outcome.exit_code == 127 && outcome.output.empty())
    return fail(ErrorCode::not_found, fmt::format("Cannot run {}: the program is not installed", argv[0]));
  return outcome;
}

}  // namespace holdfast
