// fail_call DIRECTORY FAULT N COMMAND...
// Runs COMMAND and fails its Nth file system call below DIRECTORY. FAULT is EIO (counts all calls), ENOSPC or
// kill (count the calls that change something), or short (counts writes). Prints "injected" on standard error
// if the command made that many calls. Exits with the command's status. strace cannot shorten a write.
#include <fcntl.h>
#include <signal.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/user.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <map>
#include <set>
#include <string>

namespace {

struct Call {
  int descriptor, path;  // argument positions, or -1
  bool changes;
};

const std::map<unsigned long long, Call> calls = {
    {SYS_read, {0, -1, false}},      {SYS_pread64, {0, -1, false}},   {SYS_getdents64, {0, -1, false}},
    {SYS_fstat, {0, -1, false}},     {SYS_newfstatat, {0, 1, false}}, {SYS_statx, {0, 1, false}},
    {SYS_readlink, {-1, 0, false}},  {SYS_openat, {0, 1, false}},     {SYS_write, {0, -1, true}},
    {SYS_pwrite64, {0, -1, true}},   {SYS_writev, {0, -1, true}},     {SYS_ftruncate, {0, -1, true}},
    {SYS_fsync, {0, -1, true}},      {SYS_fdatasync, {0, -1, true}},  {SYS_syncfs, {0, -1, true}},
    {SYS_fchmod, {0, -1, true}},     {SYS_fchown, {0, -1, true}},     {SYS_chmod, {-1, 0, true}},
    {SYS_chown, {-1, 0, true}},      {SYS_setxattr, {-1, 0, true}},   {SYS_utimensat, {0, 1, true}},
    {SYS_mkdir, {-1, 0, true}},      {SYS_mkdirat, {0, 1, true}},     {SYS_mknodat, {0, 1, true}},
    {SYS_rmdir, {-1, 0, true}},      {SYS_unlink, {-1, 0, true}},     {SYS_unlinkat, {0, 1, true}},
    {SYS_rename, {-1, 0, true}},     {SYS_renameat2, {0, 1, true}},   {SYS_symlink, {-1, 1, true}},
    {SYS_link, {-1, 1, true}},       {SYS_linkat, {2, 3, true}},      {SYS_getxattr, {-1, 0, false}},
    {SYS_lgetxattr, {-1, 0, false}}, {SYS_fgetxattr, {0, -1, false}}, {SYS_llistxattr, {-1, 0, false}},
    {SYS_flistxattr, {0, -1, false}}};

// Returns the path that the call names, or else the path of its descriptor.
std::string object_of(pid_t thread, const Call& call, const user_regs_struct& registers) {
  const unsigned long long arguments[] = {registers.rdi, registers.rsi, registers.rdx, registers.r10};
  char path[512] = "";
  if (call.path >= 0) {
    const iovec local{path, sizeof path - 1},
        remote{reinterpret_cast<void*>(arguments[call.path]), sizeof path - 1};
    process_vm_readv(thread, &local, 1, &remote, 1, 0);
  }
  int descriptor = call.descriptor < 0 ? -1 : static_cast<int>(arguments[call.descriptor]);
  if (sscanf(path, "/proc/self/fd/%d", &descriptor) != 1 && path[0] == '/') return path;
  std::error_code closed;
  return std::filesystem::read_symlink(
      "/proc/" + std::to_string(thread) + "/fd/" + std::to_string(descriptor), closed);
}

class Injector {
 public:
  Injector(std::string directory, std::string fault, long number)
      : directory_(std::move(directory)), fault_(std::move(fault)), remaining_(number) {}

  bool finished() const { return remaining_ == 0 && skipping_ == 0; }

  // Called when a thread enters a system call, and when it leaves the call.
  void on_stop(pid_t thread) {
    user_regs_struct registers{};
    if (finished() || ptrace(PTRACE_GETREGS, thread, 0, &registers) != 0) return;
    if (in_call_.erase(thread) != 0) {
      if (thread != skipping_) return;
      skipping_ = 0;
      registers.rax = static_cast<unsigned long long>(fault_ == "EIO" ? -EIO : -ENOSPC);
    } else {
      in_call_.insert(thread);
      if (remaining_ == 0 || !counts(thread, registers) || --remaining_ != 0) return;
      fprintf(stderr, "injected %s into call %llu on %s\n", fault_.c_str(), registers.orig_rax,
              object_of(thread, calls.at(registers.orig_rax), registers).c_str());
      if (fault_ == "kill") kill(thread, SIGKILL);
      if (fault_ == "short") {
        registers.rdx /= 2;
      } else {
        registers.orig_rax = ~0ULL;
        skipping_ = thread;
      }
    }
    ptrace(PTRACE_SETREGS, thread, 0, &registers);
  }

 private:
  bool counts(pid_t thread, const user_regs_struct& registers) const {
    const auto call = calls.find(registers.orig_rax);
    if (call == calls.end()) return false;
    const bool writes = (call->first == SYS_write || call->first == SYS_pwrite64) && registers.rdx > 1;
    const bool changes =
        call->second.changes || (call->first == SYS_openat && (registers.rdx & O_ACCMODE) != O_RDONLY);
    return (fault_ == "EIO" || (fault_ == "short" ? writes : changes)) &&
           object_of(thread, call->second, registers).starts_with(directory_);
  }

  const std::string directory_, fault_;
  long remaining_;
  pid_t skipping_ = 0;
  std::set<pid_t> in_call_;
};

}  // namespace

int main(int argc, char** argv) {
  if (argc < 5) return 126;
  Injector injector(argv[1], argv[2], std::stol(argv[3]));
  const pid_t child = fork();
  if (child == 0) {
    if (ptrace(PTRACE_TRACEME, 0, 0, 0) == 0) execvp(argv[4], argv + 4);
    _exit(127);
  }
  int status = 0;
  if (waitpid(child, &status, 0) != child || !WIFSTOPPED(status)) return 127;
  ptrace(PTRACE_SETOPTIONS, child, 0, PTRACE_O_TRACESYSGOOD | PTRACE_O_TRACECLONE | PTRACE_O_EXITKILL);
  for (pid_t thread = child; thread > 0; thread = waitpid(-1, &status, __WALL)) {
    if (!WIFSTOPPED(status)) {
      if (thread == child) return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
      continue;
    }
    const int signal = WSTOPSIG(status);
    if (signal == (SIGTRAP | 0x80)) injector.on_stop(thread);
    const bool from_tracing = (signal & 0x7f) == SIGTRAP || signal == SIGSTOP;
    ptrace(injector.finished() ? PTRACE_CONT : PTRACE_SYSCALL, thread, 0, from_tracing ? 0 : signal);
  }
  return 126;
}
