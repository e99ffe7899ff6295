#include "units/execs.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <atomic>

#include "base/process.h"
#include "units/control_group.h"

namespace holdfast::units {
namespace {

TEST(ExecWatch, TellsOfItsGroupAndOfNoOther) {
  const std::string name = ControlGroup::root() + "/holdfast-execs-test-" + std::to_string(getpid());
  const auto group = ControlGroup::at(name + "-own");
  std::atomic<pid_t> own = 0, other = 0;
  const auto watch = ExecWatch::of(group.path(), [&](pid_t pid) { own = pid; });
  const auto other_watch = ExecWatch::of(name, [&](pid_t pid) { other = pid; });
  if (!watch || ControlGroup::root().empty() || !group.make()) GTEST_SKIP() << "needs root, in no container";
  // It is ended as soon as it was told of.
  (void)run_program({"sh", "-c", "echo $$ >$0/cgroup.procs && exec sleep 30", group.path()},
                    Duration::seconds(30), [&] { return own == 0; });
  EXPECT_NE(own, 0);
  EXPECT_EQ(other, 0);
  for (int i = 0; i < 500 && !group.remove(); ++i) usleep(10'000);
}

}  // namespace
}  // namespace holdfast::units
