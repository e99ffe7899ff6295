#include "fs-hooks/dismount/inject.h"
#include "base/time/clock.h"

#include <cerrno>

#ifdef __x86_64__

#include <dirent.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/ptrace.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/user.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>

namespace holdfast::fs {
namespace {

constexpr int threads_max = 1024;
constexpr long no_syscall = -1;

// The numbers among the entries of a directory, one after the other; opendir() would allocate.
class Numbers {
 public:
  explicit Numbers(const char* path) : fd_(open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) {}
  ~Numbers() {
    if (fd_ >= 0) close(fd_);
  }
  Numbers(const Numbers&) = delete;
  Numbers& operator=(const Numbers&) = delete;
  int fd() const { return fd_; }
  bool next(long* number) {
    while (true) {
      if (at_ >= size_) {
        size_ = fd_ < 0 ? 0 : syscall(SYS_getdents64, fd_, buffer_, sizeof buffer_);
        at_ = 0;
        if (size_ <= 0) return false;
      }
      const auto* entry = reinterpret_cast<const dirent64*>(buffer_ + at_);
      at_ += entry->d_reclen;
      char* end = nullptr;
      *number = strtol(entry->d_name, &end, 10);
      if (end != entry->d_name && *end == 0) return true;
    }
  }

 private:
  int fd_;
  long at_ = 0, size_ = 0;
  alignas(8) char buffer_[2048];
};

struct Mapping {
  unsigned long start = 0, end = 0;
  char permissions[5] = "";
  dev_t device = 0;
  char name[32] = "";
};

// The lines of /proc/PID/maps.
class Mappings {
 public:
  explicit Mappings(pid_t pid) {
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/maps", pid);
    fd_ = open(path, O_RDONLY | O_CLOEXEC);
  }
  ~Mappings() {
    if (fd_ >= 0) close(fd_);
  }
  Mappings(const Mappings&) = delete;
  Mappings& operator=(const Mappings&) = delete;
  bool next(Mapping* mapping) {
    char line[512];
    size_t length = 0;
    for (char c = 0; c != '\n';) {
      if (at_ == size_) {
        size_ = fd_ < 0 ? 0 : read(fd_, buffer_, sizeof buffer_);
        at_ = 0;
        if (size_ <= 0) return false;
      }
      c = buffer_[at_++];
      if (length + 1 < sizeof line) line[length++] = c;
    }
    line[length] = 0;
    unsigned major_number = 0, minor_number = 0;
    *mapping = {};
    sscanf(line, "%lx-%lx %4s %*x %x:%x %*u %31s", &mapping->start, &mapping->end, mapping->permissions,
           &major_number, &minor_number, mapping->name);
    mapping->device = makedev(major_number, minor_number);
    return true;
  }

 private:
  int fd_ = -1;
  long at_ = 0, size_ = 0;
  char buffer_[4096];
};

class Tracee {
 public:
  explicit Tracee(pid_t pid) : pid_(pid) {}
  ~Tracee() {
    if (memory_ >= 0) close(memory_);
    for (int i = 0; i < threads_; ++i) ptrace(PTRACE_DETACH, thread_[i], 0, 0);
  }
  Tracee(const Tracee&) = delete;
  Tracee& operator=(const Tracee&) = delete;

  // Until a pass finds no new thread. On failure those that were stopped go on.
  int stop(int64_t until) {
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/task", pid_);
    for (bool more = true; more;) {
      more = false;
      Numbers tasks(path);
      for (long tid = 0; tasks.next(&tid);) {
        if (known(static_cast<pid_t>(tid))) continue;
        if (threads_ == threads_max) return E2BIG;
        if (int error = stop_one(static_cast<pid_t>(tid), until); error != 0) return error;
        more = true;
      }
    }
    return threads_ == 0 ? ESRCH : find_syscall();
  }

  // A system call, made by the first thread. Errors as the kernel returns them: -4095 … -1.
  long call(long number, long a = 0, long b = 0, long c = 0, long d = 0, long e = 0, long f = 0) {
    const pid_t tid = thread_[0];
    user_regs_struct before{}, regs{};
    if (ptrace(PTRACE_GETREGS, tid, 0, &before) != 0) return -ESRCH;
    regs = before;
    regs.rip = syscall_at_;
    regs.rax = static_cast<unsigned long long>(number);
    // Else the kernel would take the call that was interrupted for this one, and repeat it.
    regs.orig_rax = static_cast<unsigned long long>(no_syscall);
    regs.rdi = static_cast<unsigned long long>(a);
    regs.rsi = static_cast<unsigned long long>(b);
    regs.rdx = static_cast<unsigned long long>(c);
    regs.r10 = static_cast<unsigned long long>(d);
    regs.r8 = static_cast<unsigned long long>(e);
    regs.r9 = static_cast<unsigned long long>(f);
    long result = -ESRCH;
    int status = 0;
    if (ptrace(PTRACE_SETREGS, tid, 0, &regs) == 0 && ptrace(PTRACE_SINGLESTEP, tid, 0, 0) == 0 &&
        waitpid(tid, &status, __WALL) == tid && WIFSTOPPED(status) &&
        ptrace(PTRACE_GETREGS, tid, 0, &regs) == 0 &&
        regs.rip != syscall_at_)  // a signal can stop the thread before the call
      result = static_cast<long>(regs.rax);
    ptrace(PTRACE_SETREGS, tid, 0, &before);
    return result;
  }

  // Room for a few bytes that nobody uses: below the stack and what a function may keep there (128 bytes).
  unsigned long write(const char* text) {
    user_regs_struct regs{};
    if (ptrace(PTRACE_GETREGS, thread_[0], 0, &regs) != 0) return 0;
    const unsigned long at = (regs.rsp - 512) & ~15UL;
    return pwrite(memory_, text, strlen(text) + 1, static_cast<off_t>(at)) > 0 ? at : 0;
  }

 private:
  bool known(pid_t tid) const {
    for (int i = 0; i < threads_; ++i)
      if (thread_[i] == tid) return true;
    return false;
  }

  int stop_one(pid_t tid, int64_t until) {
    if (ptrace(PTRACE_SEIZE, tid, 0, 0) != 0) return errno == ESRCH ? 0 : EPERM;
    thread_[threads_++] = tid;
    ptrace(PTRACE_INTERRUPT, tid, 0, 0);
    int status = 0;
    for (pid_t stopped = 0; (stopped = waitpid(tid, &status, __WALL | WNOHANG)) == 0;) {
      if (read_clock(CLOCK_MONOTONIC).ms() >= until) return EBUSY;
      usleep(200);
    }
    if (!WIFSTOPPED(status)) --threads_;  // it has ended
    return 0;
  }

  // Every process has the kernel's own page of code, and that has such an instruction (0f 05).
  int find_syscall() {
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/mem", pid_);
    memory_ = open(path, O_RDWR | O_CLOEXEC);
    if (memory_ < 0) return EPERM;
    Mappings mappings(pid_);
    for (Mapping m; mappings.next(&m);) {
      if (strcmp(m.name, "[vdso]") != 0) continue;
      char code[4096];
      for (unsigned long at = m.start; at < m.end; at += sizeof code - 1) {
        const long size = pread(memory_, code, sizeof code, static_cast<off_t>(at));
        const void* found = size > 1 ? memmem(code, static_cast<size_t>(size), "\x0f\x05", 2) : nullptr;
        if (found == nullptr) continue;
        syscall_at_ = at + static_cast<unsigned long>(static_cast<const char*>(found) - code);
        return 0;
      }
    }
    return ENOSYS;
  }

  pid_t pid_;
  int threads_ = 0;
  pid_t thread_[threads_max];
  int memory_ = -1;
  unsigned long syscall_at_ = 0;
};

bool may_make_any_call(pid_t pid) {
  char path[64], text[4096];
  snprintf(path, sizeof path, "/proc/%d/status", pid);
  const int fd = open(path, O_RDONLY | O_CLOEXEC);
  const long size = fd < 0 ? 0 : read(fd, text, sizeof text - 1);
  if (fd >= 0) close(fd);
  text[size > 0 ? size : 0] = 0;
  const char* seccomp = strstr(text, "\nSeccomp:");
  return seccomp == nullptr || strtol(seccomp + 9, nullptr, 10) == 0;
}

// Has the tracee open an O_PATH descriptor of a closed socket, and returns its number or -1. The descriptor
// cannot transfer data, start a path lookup or be opened again.
long open_revoked(Tracee& tracee, pid_t pid) {
  const long socket = tracee.call(SYS_socket, AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC);
  if (socket < 0) return -1;
  char path[64];
  snprintf(path, sizeof path, "/proc/self/fd/%ld", socket);
  const long revoked =
      tracee.call(SYS_openat, AT_FDCWD, static_cast<long>(tracee.write(path)), O_PATH | O_CLOEXEC);
  tracee.call(SYS_close, socket);
  if (revoked < 0) return -1;
  // In a chroot, /proc can be any directory.
  snprintf(path, sizeof path, "/proc/%d/fd/%ld", pid, revoked);
  if (struct stat s{}; stat(path, &s) == 0 && S_ISSOCK(s.st_mode)) return revoked;
  tracee.call(SYS_close, revoked);
  return -1;
}

int replace_descriptors(Tracee& tracee, pid_t pid, dev_t device, long revoked, int64_t until,
                        Injected* done) {
  char path[64], name[24];
  snprintf(path, sizeof path, "/proc/%d/fd", pid);
  Numbers descriptors(path);
  for (long fd = 0; read_clock(CLOCK_MONOTONIC).ms() < until && descriptors.next(&fd);) {
    struct stat s {};
    snprintf(name, sizeof name, "%ld", fd);
    if (fstatat(descriptors.fd(), name, &s, 0) != 0 || s.st_dev != device) continue;
    const long flags = tracee.call(SYS_fcntl, fd, F_GETFD);
    if (tracee.call(SYS_dup3, revoked, fd, flags > 0 ? O_CLOEXEC : 0) < 0) return EIO;
    ++done->descriptors;
  }
  return 0;
}

// An empty file: every touch lies behind its end.
int replace_mappings(Tracee& tracee, pid_t pid, dev_t device, int64_t until, Injected* done) {
  const unsigned long name = tracee.write("taken");
  long empty = -1;
  int error = 0;
  Mappings mappings(pid);
  for (Mapping m; error == 0 && read_clock(CLOCK_MONOTONIC).ms() < until && mappings.next(&m);) {
    if (m.device != device || m.name[0] != '/') continue;
    if (empty < 0) empty = tracee.call(SYS_memfd_create, static_cast<long>(name), MFD_CLOEXEC);
    if (empty < 0) return EIO;
    const int protection =
        (m.permissions[0] == 'r' ? PROT_READ : 0) | (m.permissions[1] == 'w' ? PROT_WRITE : 0);
    const long now = tracee.call(SYS_mmap, static_cast<long>(m.start), static_cast<long>(m.end - m.start),
                                 protection, MAP_FIXED | MAP_SHARED, empty, 0);
    if (now < 0 && now > -4096) error = EIO;
    ++done->mappings;
  }
  if (empty >= 0) tracee.call(SYS_close, empty);
  return error;
}

}  // namespace

int inject_close(pid_t pid, dev_t device, int limit_ms, Injected* done) {
  if (!may_make_any_call(pid)) return EPERM;
  Tracee tracee(pid);
  const int64_t until = read_clock(CLOCK_MONOTONIC).ms() + limit_ms;
  if (int error = tracee.stop(until); error != 0) return error;
  const long revoked = open_revoked(tracee, pid);
  if (revoked < 0) return EIO;
  const int error = replace_descriptors(tracee, pid, device, revoked, until, done);
  tracee.call(SYS_close, revoked);
  return error == 0 ? replace_mappings(tracee, pid, device, until, done) : error;
}

}  // namespace holdfast::fs

#else

namespace holdfast::fs {
int inject_close(pid_t, dev_t, int, Injected*) {
  return ENOSYS;
}
}  // namespace holdfast::fs

#endif
