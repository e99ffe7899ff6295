#include "base/system/libc.h"

#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <utility>

namespace holdfast {

int close_descriptors_from(int first, unsigned flags) {
  return static_cast<int>(syscall(__NR_close_range, first, ~0U, flags));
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
