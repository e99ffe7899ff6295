#include "monitor/reaper.h"

#include <gtest/gtest.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/time/clock.h"

namespace holdfast::monitor {
namespace {

// Waits until the child has exited. Returns false if the child was reaped.
bool is_zombie(pid_t child) {
  siginfo_t info{};
  return waitid(P_PID, static_cast<id_t>(child), &info, WEXITED | WNOWAIT) == 0;
}

pid_t make_zombie() {
  const pid_t child = fork();
  if (child == 0) _exit(0);
  EXPECT_TRUE(is_zombie(child));
  return child;
}

TEST(Reaper, KeepsAZombieWhileItsPidfdIsOpen) {
  const pid_t stray = make_zombie(), watched = make_zombie();
  const int pidfd = static_cast<int>(syscall(__NR_pidfd_open, watched, 0));
  ASSERT_GE(pidfd, 0);
  const Instant begun = uptime_now();
  reap_strays(begun);
  EXPECT_TRUE(is_zombie(stray));
  reap_strays(begun + Duration::seconds(10));
  EXPECT_FALSE(is_zombie(stray));
  EXPECT_TRUE(is_zombie(watched));

  close(pidfd);
  reap_strays(begun + Duration::seconds(20));
  reap_strays(begun + Duration::seconds(30));
  EXPECT_FALSE(is_zombie(watched));
}

}  // namespace
}  // namespace holdfast::monitor
