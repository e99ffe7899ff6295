// holdfast: the command for administrators. Everything it does is in run_cli; see docs/reference/cli.md.
#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <new>

#include "frontends/cli/common/cli.h"
#include "frontends/cli/screen.h"

namespace {

// True when somebody reads it no more, as "head" does when it has enough.
bool reader_left() {
  pollfd out{STDOUT_FILENO, 0, 0};
  return poll(&out, 1, 0) == 1 && (out.revents & POLLERR) != 0;
}

// What could not be written must not look like a success: a full disk cuts an export short.
int written(holdfast::cli::Context& context, int status) {
  errno = 0;
  context.out.flush();
  if ((context.out && ferror(stdout) == 0) || status != holdfast::cli::exit_ok || reader_left())
    return status;
  return holdfast::cli::report(
      context,
      {holdfast::ErrorCode::io, errno, "Cannot write the output", "Check the free space with: df -h"},
      holdfast::cli::exit_failed);
}

}  // namespace

int main(int argc, char** argv) {
  signal(SIGPIPE, SIG_IGN);  // "holdfast events | head" ends by a failed write
  const holdfast::cli::Screen out(std::cout, STDOUT_FILENO), err(std::cerr, STDERR_FILENO);
  holdfast::cli::Context context{.out = std::cout, .err = std::cerr, .in = std::cin};
  context.interactive = isatty(STDIN_FILENO) && isatty(STDERR_FILENO);
  context.environment = holdfast::cli::real_environment();
  try {
    return written(context, holdfast::cli::run_cli(std::vector<std::string>(argv + 1, argv + argc), context));
  } catch (const std::bad_alloc&) {
    return holdfast::cli::report(context, {holdfast::ErrorCode::full, ENOMEM, "Cannot finish the command",
                                           "Free some memory, or raise the limit that 'ulimit -v' shows"});
  }
}
