// The sweep: its order and what it leaves with ends that are played, then the real one.
#include "monitor/cleanup/sweep.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <unistd.h>

#include "harness.h"
#include "monitor/cleanup/sweep_file.h"

namespace holdfast::monitor {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

struct Played {
  std::vector<std::string> ended;
  std::vector<std::string> busy;  // keys that cannot be ended
  std::vector<size_t> kept;       // how many entries were noted after each

  bool run(std::vector<std::vector<LedgerEntry>> ledgers) {
    all.clear();
    for (auto& entries : ledgers)
      all.push_back(
          {std::move(entries), [this](const auto& left, LedgerChange) { kept.push_back(left.size()); }});
    Cleaners ends;
    for (const auto& [kind, phase] : {std::pair{"address", CleanupPhase::addresses},
                                      {"process", CleanupPhase::processes},
                                      {"command", CleanupPhase::services},
                                      {"mount", CleanupPhase::mounts}})
      ends[kind] = {phase, [this](const LedgerEntry& entry) -> Status {
                      ended.push_back(entry.key);
                      if (std::find(busy.begin(), busy.end(), entry.key) == busy.end()) return {};
                      return fail(ErrorCode::busy, entry.key + " is busy");
                    }};
    return sweep(all, ends);
  }
  std::vector<LedgerToSweep> all;
};

TEST(SweepOrder, EndsWhoHoldsFilesBeforeWhatTheyLieOn) {
  Played p;
  EXPECT_TRUE(
      p.run({{{"fs", "mount", "/srv", ""}, {"fs", "mount", "/srv/deep", ""}, {"app", "process", "1", ""}},
             {{"ip", "address", "10.0.0.1", ""}, {"disk", "device", "sda", ""}}}));
  EXPECT_THAT(p.ended, ElementsAre("10.0.0.1", "1", "/srv/deep", "/srv"));
  EXPECT_TRUE(p.all[0].entries.empty() && p.all[1].entries.empty()) << "what is for people goes too";
}

TEST(SweepOrder, KeepsWhatCannotBeEndedWithTheReason) {
  Played p;
  p.busy = {"stop"};
  EXPECT_FALSE(
      p.run({{{"app", "process", "1", ""}, {"app", "command", "stop", "x"}, {"ip", "address", "a", ""}}}));
  ASSERT_EQ(p.all[0].entries.size(), 1u);
  EXPECT_EQ(p.all[0].entries[0].left, "stop is busy");
  EXPECT_EQ(p.all[0].entries[0].detail, "x");
  EXPECT_THAT(p.kept, ElementsAre(2, 1, 1)) << "after each, since it may be killed at any moment";
  p.busy.clear();
  EXPECT_TRUE(p.run({p.all[0].entries}));
}

LedgerEntry command(const std::string& line) {
  return {"app", "command", line, "a/bin/sh\na-c\na" + line + "\n", ""};
}

TEST(Sweep, SaysInTheLedgerWhatIsLeft) {
  ScratchDir dir;
  const std::string ledger = dir.file("resources.json");
  ASSERT_TRUE(SweepFile(ledger)({command("echo no >&2; exit 3"), command("exit 0")}, {}));
  EXPECT_EQ(run_sweep(dir.path()), 20);
  auto left = read_ledger(ledger);
  ASSERT_TRUE(left && left->size() == 1);
  EXPECT_THAT((*left)[0].left, HasSubstr("status 3"));
  EXPECT_EQ(run_sweep(dir.path()), 20) << "it may be repeated";
  ASSERT_TRUE(SweepFile(ledger)({command("exit 0")}, {}));
  EXPECT_EQ(run_sweep(dir.path()), 0);
}

TEST(Sweep, KillsAMonitorThatDoesNotComeToAnEnd) {
  ScratchDir dir;
  const pid_t holder = fork();
  if (holder == 0) {
    const int fd = open(dir.file("monitor.lock").c_str(), O_RDWR | O_CREAT, 0600);
    flock(fd, LOCK_EX);
    for (;;) pause();
  }
  ASSERT_TRUE(eventually([&] {
    const int fd = open(dir.file("monitor.lock").c_str(), O_RDWR | O_CLOEXEC);
    const bool held = fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0;
    close(fd);
    return held;
  }));
  EXPECT_EQ(run_sweep(dir.path()), 0);
  int status = 0;
  EXPECT_EQ(waitpid(holder, &status, 0), holder);
  EXPECT_TRUE(WIFSIGNALED(status));
}

}  // namespace
}  // namespace holdfast::monitor
