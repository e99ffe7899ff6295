// Cleanup on a real machine: locks the state directories, and calls the cleaners of the resource types.
#include "monitor/sweep_folders.h"

#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <vector>

#include "base/process/unkillable.h"
#include "base/time/clock.h"
#include "base/time/lifetimes.h"
#include "monitor/cleanup/sweep.h"
#include "monitor/cleanup/sweep_file.h"
#include "monitor/runtime/monitor.h"

namespace holdfast::monitor {
namespace {

constexpr Duration lock_look_every = Duration::milliseconds(10);
// A monitor that was killed has ended within this, but for threads in the kernel.
constexpr Duration lock_patience = Duration::seconds(1);

// Locked as long as this process runs. A monitor that still ends its resources is waited for; one that does
// not come to an end is killed, and what it may have left in the kernel cannot act any more.
bool lock(const std::string& path, Instant until) {
  const int fd = open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (fd < 0) {
    fprintf(stderr, "holdfast-monitor: Cannot open %s: %s\n", path.c_str(), strerror(errno));
    return false;
  }
  for (Instant look_at = uptime_now() + lock_patience; flock(fd, LOCK_EX | LOCK_NB) != 0;) {
    const Instant now = uptime_now();
    if (now >= look_at) {
      look_at = now + lock_patience;
      if (lock_is_abandoned(path)) return true;
    }
    if (now >= until) {
      fprintf(stderr, "holdfast-monitor: Killing the process that locks %s, because it has not exited\n",
              path.c_str());
      return end_lock_holders(path, lock_patience);
    }
    sleep_for(lock_look_every);
  }
  return true;
}

// Exit status 0, or why it cannot be swept.
int take(const std::string& state_dir, Instant until, LedgerToSweep* out) {
  if (access(state_dir.c_str(), F_OK) != 0) return exit_orderly;
  if (!lock(state_dir + "/monitor.lock", until)) {
    fprintf(stderr, "holdfast-monitor: Cannot clean up %s: another resource monitor still has the lock\n",
            state_dir.c_str());
    return exit_incomplete;
  }
  const std::string path = state_dir + "/resources.json";
  auto entries = read_ledger(path);
  if (!entries) {
    fprintf(stderr, "holdfast-monitor: %s\n", entries.error().text().c_str());
    return exit_usage;
  }
  // Also what was written before this machine started.
  if (entries->empty()) unlink(path.c_str());
  out->entries = std::move(*entries);
  out->keep = [file = SweepFile(path)](const std::vector<LedgerEntry>& left, LedgerChange change) mutable {
    if (auto written = file(left, change); !written)
      fprintf(stderr, "holdfast-monitor: %s, ignoring\n", written.error().text().c_str());
  };
  return exit_orderly;
}

// What is done is told, for the journal.
Cleaners told(Cleaners ends) {
  for (auto& [kind, cleaner] : ends)
    cleaner.remove = [end = std::move(cleaner.remove)](const LedgerEntry& entry) {
      Status ended = end(entry);
      if (ended)
        printf("swept %s %s of '%s'\n", entry.kind.c_str(), entry.key.c_str(), entry.resource.c_str());
      else
        fprintf(stderr, "holdfast-monitor: %s\n", ended.error().text().c_str());
      return ended;
    };
  return ends;
}

}  // namespace

int sweep_folders(const std::vector<std::string>& state_dirs, Duration command_time_limit) {
  setvbuf(stdout, nullptr, _IOLBF, 0);  // whoever started it may end it by force
  const Instant until = uptime_now() + sweep_wait_max;
  int status = exit_orderly;
  std::vector<LedgerToSweep> ledgers(state_dirs.size());
  for (size_t i = 0; i < state_dirs.size(); ++i)
    if (const int why = take(state_dirs[i], until, &ledgers[i]); why != exit_orderly && status != exit_usage)
      status = why;  // that nobody knows what ran is the worst
  CleanupContext context{{}, command_time_limit};
  for (const auto& ledger : ledgers)
    context.entries.insert(context.entries.end(), ledger.entries.begin(), ledger.entries.end());
  Cleaners cleaners;
  for (const auto factory : CleanupRegistration::all()) cleaners.merge(factory(context));
  const bool all = sweep(ledgers, told(std::move(cleaners)));
  return all || status != exit_orderly ? status : exit_incomplete;
}

}  // namespace holdfast::monitor
