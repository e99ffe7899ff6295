#include "resources/common/process/action.h"

#include <poll.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>

#include "base/time/clock.h"
#include "resources/common/process/process_tree.h"

namespace holdfast::program {
namespace {

constexpr Duration kill_limit = Duration::milliseconds(3000);
constexpr int look_every_ms = 20;

bool ended(pid_t pid, int* status) {
  siginfo_t info{};
  if (waitid(P_PID, static_cast<id_t>(pid), &info, WEXITED | WNOHANG | WNOWAIT) != 0 || info.si_pid == 0)
    return false;
  *status = info.si_code == CLD_EXITED ? info.si_status : 128 + info.si_status;
  return true;
}

}  // namespace

std::string ActionEnd::text() const {
  return join(said, "; ");
}

Result<ActionEnd> run_action(ProgramSettings settings, Output& output, Duration limit,
                             const std::string& what, const ActionHooks& hooks) {
  // Of this run alone: what an earlier one started must survive it.
  const std::string mark = fresh_mark("HOLDFAST_ACTION");
  settings.environment.push_back(mark);
  output.forget_lines();
  HOLDFAST_TRY(const pid_t pid, spawn(settings, output.write_end(), [&](pid_t child) {
                 return hooks.admit ? hooks.admit(child) : Status();
               }));
  output.close_write_end();
  const int pidfd = static_cast<int>(syscall(__NR_pidfd_open, pid, 0));
  Instant last = uptime_now(), until = last + limit;
  ActionEnd end;
  bool finished = false, wanted = true;
  while (!(finished = ended(pid, &end.status)) && last < until && wanted) {
    pollfd p{pidfd, POLLIN, 0};
    poll(&p, 1, static_cast<int>(std::min<int64_t>(look_every_ms, (until - last).ms())));
    const Instant now = uptime_now();
    if (hooks.paused && hooks.paused()) until = until + (now - last);
    last = now;
    if (hooks.meanwhile) hooks.meanwhile();
    wanted = !hooks.keep_waiting || hooks.keep_waiting();
  }
  if (pidfd >= 0) close(pidfd);
  if (hooks.leave) hooks.leave();
  if (finished) {
    waitpid(pid, nullptr, 0);
    end.said = output.last_lines();
    return end;
  }
  end.said = output.last_lines();
  const bool dead = ProcessTree{pid, mark, {}}.kill_and_wait(kill_limit);
  std::string text = what + (wanted ? fmt::format(" did not finish within {} ms", limit.ms())
                                    : std::string(" was cancelled"));
  if (!dead) text += fmt::format(", and cannot be killed: pid {} hangs in the kernel", pid);
  if (wanted && !end.said.empty()) text += fmt::format("; last output: {}", end.text());
  return fail(wanted ? ErrorCode::timeout : ErrorCode::cancelled, text);
}

}  // namespace holdfast::program
