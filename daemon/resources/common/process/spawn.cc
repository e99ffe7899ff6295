#include "resources/common/process/spawn.h"

#include <fcntl.h>
#include <grp.h>
#include <linux/close_range.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <iterator>
#include <string_view>
#include <thread>

#include "base/process/child.h"
#include "base/process/process.h"
#include "base/process/users.h"
#include "base/system/libc.h"

namespace holdfast::program {
namespace {

// What systemd has set for the service alone: its folders, sockets and watchdog.
bool is_for_the_service(std::string_view entry) {
  const std::string_view name = entry.substr(0, entry.find('='));
  static constexpr std::string_view names[] = {
      "NOTIFY_SOCKET",  "JOURNAL_STREAM",          "INVOCATION_ID",        "SYSTEMD_EXEC_PID",
      "MAINPID",        "RUNTIME_DIRECTORY",       "STATE_DIRECTORY",      "CACHE_DIRECTORY",
      "LOGS_DIRECTORY", "CONFIGURATION_DIRECTORY", "CREDENTIALS_DIRECTORY"};
  return is_in(name, names) || name.starts_with("WATCHDOG_") || name.starts_with("LISTEN_") ||
         name.starts_with("MEMORY_PRESSURE_");
}

// The environment of the child: the monitor's, who it is, then the settings, later entries replacing earlier
// ones of that name.
std::vector<std::string> merged_environment(const ProgramSettings& settings, const User& account) {
  std::vector<std::string> out;
  auto put = [&](const std::string& entry) {
    std::string name = entry.substr(0, entry.find('=') + 1);
    std::erase_if(out, [&](const std::string& e) { return e.starts_with(name); });
    out.push_back(entry);
  };
  for (char** e = environ; *e != nullptr; ++e)
    if (!is_for_the_service(*e)) put(*e);
  put("HOME=" + account.home);
  put("USER=" + account.name);
  put("LOGNAME=" + account.name);
  put("SHELL=" + account.shell);
  for (const auto& e : settings.environment)
    if (e.find('=') != std::string::npos) put(e);
  put(settings.mark);
  return out;
}

// One start, in memory that the child shares with the monitor until it has executed its program.
struct Birth {
  char* const* argv;
  char* const* environment;
  const char* directory;
  const User* account;    // null: as the monitor
  const char* host_name;  // null: the machine's
  bool adopts_orphans;
  int output_fd;
  int ends[2];  // of a socket: the monitor's, the child's
  // What failed.
  const char *complaint = nullptr, *object = nullptr;
  int error = 0;
};

[[noreturn]] void complain(Birth& birth, const char* what, const char* object) {
  birth.object = object;
  birth.error = errno;
  birth.complaint = what;
  _exit(127);
}

// What the service asked for itself is not for what it runs: who needs more than others says so.
void become_ordinary() {
  umask(022);
  setpriority(PRIO_PROCESS, 0, 0);
  if (int fd = open("/proc/self/oom_score_adj", O_WRONLY); fd >= 0) {
    (void)!write(fd, "0", 1);
    close(fd);
  }
}

// As systemd has them for a service that says nothing. With those of the cluster service a user's program
// could outrank the heartbeats, and lock all memory.
void take_ordinary_limits() {
  const auto lower = [](int resource, rlim_t soft, rlim_t hard) {
    rlimit limit{};
    getrlimit(resource, &limit);
    limit = {std::min(limit.rlim_cur, soft), std::min(limit.rlim_max, hard)};
    setrlimit(resource, &limit);  // nobody is refused less
  };
  constexpr rlim_t locked_bytes = 8 << 20;
  lower(RLIMIT_RTPRIO, 0, 0);
  lower(RLIMIT_MEMLOCK, locked_bytes, locked_bytes);
  lower(RLIMIT_CORE, 0, RLIM_INFINITY);
}

// The child begins with the monitor's own table of descriptors, and takes a copy of it only to empty that at
// once. With a copy that waited for the word to go it would be the last to close what the monitor has closed
// meanwhile, 20 ms for each packet socket; and while it is frozen, nobody would notice that the monitor died.
void keep_own_descriptors(Birth& birth) {
  if (close_descriptors_from(std::max(birth.output_fd, birth.ends[1]) + 1, CLOSE_RANGE_UNSHARE) != 0)
    complain(birth, "Cannot close the monitor's descriptors for", birth.argv[0]);
  dup2(birth.output_fd, STDOUT_FILENO);
  dup2(birth.output_fd, STDERR_FILENO);
  dup2(birth.ends[1], STDIN_FILENO);
  close_descriptors_from(3);
}

// Runs in the child: system calls only, and none whose wrapper speaks to the other threads, as that of setuid
// does.
int become(Birth& birth) {
  keep_own_descriptors(birth);
  setsid();
  const auto pid = static_cast<pid_t>(syscall(SYS_getpid));
  char go = 0;
  // The monitor died, or thought better of it.
  if (send(STDIN_FILENO, &pid, sizeof pid, MSG_NOSIGNAL) != sizeof pid || read(STDIN_FILENO, &go, 1) != 1)
    _exit(127);
  become_ordinary();
  if (birth.adopts_orphans) prctl(PR_SET_CHILD_SUBREAPER, 1);
  if (birth.account != nullptr) take_ordinary_limits();
  dup2(open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
  if (birth.host_name != nullptr &&
      (unshare(CLONE_NEWUTS) != 0 || sethostname(birth.host_name, strlen(birth.host_name)) != 0))
    complain(birth, "Cannot set the host name", birth.host_name);
  if (const User* account = birth.account;
      account != nullptr &&
      (syscall(SYS_setgroups, account->groups.size(), account->groups.data()) != 0 ||
       syscall(SYS_setgid, account->gid) != 0 || syscall(SYS_setuid, account->uid) != 0))
    complain(birth, "Cannot switch to the user", account->name.c_str());
  if (chdir(birth.directory) != 0) complain(birth, "Cannot enter the directory", birth.directory);
  reset_signals();
  execvpe(birth.argv[0], birth.argv, birth.environment);
  complain(birth, "Cannot execute", birth.argv[0]);
}

}  // namespace

Result<pid_t> spawn(const ProgramSettings& settings, int output_fd,
                    const std::function<Status(pid_t)>& prepare) {
  User account{0, 0, {}, "root", "/root", "/bin/sh"};
  if (!settings.user.empty()) {
    HOLDFAST_TRY(account, find_user(settings.user));
  }
  auto environment = merged_environment(settings, account);
  auto argv = c_strings(settings.argv), envp = c_strings(environment);
  const std::string directory = settings.directory.empty() ? "/" : settings.directory;
  Birth birth{argv.data(),
              envp.data(),
              directory.c_str(),
              settings.user.empty() ? nullptr : &account,
              settings.host_name.empty() ? nullptr : settings.host_name.c_str(),
              settings.adopts_orphans,
              output_fd,
              {}};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, birth.ends) != 0)
    return fail(ErrorCode::internal, "Cannot create a socket to start the program", errno);
  Status prepared;
  std::thread midwife([&, own = birth.ends[0]] {
    pid_t child = 0;
    if (read(own, &child, sizeof child) != sizeof child) return;  // there is none
    prepared = prepare(child);
    if (prepared)
      (void)send(own, "g", 1, MSG_NOSIGNAL);
    else
      kill(child, SIGKILL);
  });
  // The memory is shared, because copying a large monitor takes longer than the rest of the start.
  // execvpe() keeps the arguments of a script on its stack.
  const pid_t pid = clone_child([&birth] { return become(birth); }, CLONE_VM | CLONE_VFORK | CLONE_FILES,
                                argv.size() * sizeof(char*));
  const int clone_error = errno;
  close(birth.ends[1]);
  midwife.join();
  close(birth.ends[0]);
  if (pid < 0)
    return fail(ErrorCode::internal, fmt::format("Cannot start {}", settings.argv[0]), clone_error);
  if (prepared && birth.complaint == nullptr) return pid;
  waitpid(pid, nullptr, 0);
  if (!prepared) return fail(prepared.error());
  return fail(birth.error == ENOENT ? ErrorCode::not_found : ErrorCode::permission,
              std::string(birth.complaint) + " " + birth.object, birth.error);
}

}  // namespace holdfast::program
