#include "base/system/libc.h"

#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <utility>

namespace holdfast {

int close_descriptors_from(int first, unsigned flags) {
  return static_cast<int>(syscall(__NR_close_range, first, ~0U, flags));
}

// Older kernel headers lack the names of openat2(2). Its number is the same on all supported processors.
bool is_cached_on_root_file_system(const char* path) {
  constexpr long openat2_number = 437;
  constexpr uint64_t resolve_no_xdev = 0x01, resolve_cached = 0x20;
  const struct {
    uint64_t flags, mode, resolve;
  } how{O_PATH | O_CLOEXEC, 0, resolve_no_xdev | resolve_cached};
  const auto fd = static_cast<int>(syscall(openat2_number, AT_FDCWD, path, &how, sizeof how));
  return fd >= 0 && close(fd) == 0;
}

const char* signal_abbreviation(int number) {
  static constexpr auto names = std::to_array<std::pair<int, const char*>>(
      {{SIGHUP, "HUP"},   {SIGINT, "INT"},       {SIGQUIT, "QUIT"}, {SIGILL, "ILL"},     {SIGTRAP, "TRAP"},
       {SIGABRT, "ABRT"}, {SIGBUS, "BUS"},       {SIGFPE, "FPE"},   {SIGKILL, "KILL"},   {SIGUSR1, "USR1"},
       {SIGSEGV, "SEGV"}, {SIGUSR2, "USR2"},     {SIGPIPE, "PIPE"}, {SIGALRM, "ALRM"},   {SIGTERM, "TERM"},
       {SIGCHLD, "CHLD"}, {SIGSTKFLT, "STKFLT"}, {SIGCONT, "CONT"}, {SIGSTOP, "STOP"},   {SIGTSTP, "TSTP"},
       {SIGTTIN, "TTIN"}, {SIGTTOU, "TTOU"},     {SIGURG, "URG"},   {SIGXCPU, "XCPU"},   {SIGXFSZ, "XFSZ"},
       {SIGPROF, "PROF"}, {SIGVTALRM, "VTALRM"}, {SIGPOLL, "POLL"}, {SIGWINCH, "WINCH"}, {SIGPWR, "PWR"},
       {SIGSYS, "SYS"}});
  for (const auto& [signal, name] : names)
    if (signal == number) return name;
  return nullptr;
}

const char* errno_description(int number) {
#if __GLIBC_PREREQ(2, 32)
  const char* text = strerrordesc_np(number);
#else
  const char* text = number >= 0 && number < _sys_nerr ? _sys_errlist[number] : nullptr;
#endif
  return text != nullptr ? text : "Unknown error";
}

}  // namespace holdfast
