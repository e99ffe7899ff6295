#include "resources/common/containers/execs.h"

#include <gtest/gtest.h>
#include <sched.h>
#include <unistd.h>

#include <atomic>
#include <thread>

#include "base/process/process.h"
#include "resources/common/containers/control_group.h"

namespace holdfast::units {
namespace {

void expect_to_be_told() {
  const std::string name = ControlGroup::root() + "/holdfast-execs-test-" + std::to_string(getpid());
  const auto group = ControlGroup::at(name + "-own");
  if (ControlGroup::root().empty() || !group.make()) GTEST_SKIP() << "needs to make control groups";
  std::atomic<pid_t> own = 0, other = 0;
  std::atomic<bool> anywhere = false;
  const ExecWatch watch(group.path(),
                        [&](const ProcessInfo& p) { own = p.command == "sleep" ? p.pid : +own; });
  const ExecWatch other_watch(name, [&](const ProcessInfo& p) { other += p.pid; });
  const ExecWatch machine("", [&](const ProcessInfo& p) { anywhere = anywhere || p.command == "sleep"; });
  // The process is killed once it is reported. Retry, because the pids can wrap around.
  for (int attempt = 0; attempt < 3 && own == 0; ++attempt)
    (void)run_program({"sh", "-c", "echo $$ >$0/cgroup.procs && exec sleep 30", group.path()},
                      Duration::seconds(10), [&] { return own == 0 || !anywhere; });
  EXPECT_NE(own, 0);
  EXPECT_TRUE(anywhere);
  EXPECT_EQ(other, 0);
  for (int i = 0; i < 500 && !group.remove(); ++i) usleep(10'000);
}

TEST(ExecWatch, TellsOfItsGroupAndOfNoOther) {
  expect_to_be_told();
}

TEST(ExecWatch, DoesSoWhereTheKernelTellsNothing) {
  std::thread([] {
    if (unshare(CLONE_NEWNET) != 0) GTEST_SKIP() << "needs root";
    expect_to_be_told();
  }).join();
}

}  // namespace
}  // namespace holdfast::units
