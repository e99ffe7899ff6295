// A process that has slept since the last scan is not read again, but every change to it must still show.
#include "base/process/process_table.h"

#include <gtest/gtest.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <optional>

#include "base/time/clock.h"

namespace holdfast {
namespace {

class Sleeper : public testing::Test {
 protected:
  // Starts a shell that waits for its child and then calls exec.
  void SetUp() override {
    const std::string script = "sleep 100 & wait; " + mark_ + " exec sleep 100";
    shell_ = fork();
    ASSERT_GE(shell_, 0);
    if (shell_ == 0) {
      setpgid(0, 0);
      execl("/bin/sh", "sh", "-c", script.c_str(), nullptr);
      _exit(127);
    }
    ASSERT_TRUE(shows([&](const ProcessTable& table) {
      for (const SeenProcess* child : table.children(shell_))
        if (child->command == "sleep" && child->state == 'S') child_ = child->pid;
      return child_ != 0 && state_in(table, shell_) == 'S';
    }));
    scan_processes();  // caches both processes as sleeping
  }
  void TearDown() override {
    if (shell_ <= 0) return;
    kill(-shell_, SIGKILL);
    waitpid(shell_, nullptr, 0);
  }

  static bool shows(const std::function<bool(const ProcessTable&)>& wanted) {
    for (const Instant until = uptime_now() + Duration::seconds(20); uptime_now() < until; usleep(1000))
      if (wanted(scan_processes())) return true;
    return false;
  }
  static std::optional<char> state_in(const ProcessTable& table, pid_t pid) {
    const SeenProcess* process = table.find_living(pid);
    return process != nullptr ? std::optional(process->state) : std::nullopt;
  }

  const std::string mark_ = "HOLDFAST_SLEEPER=" + std::to_string(getpid());
  pid_t shell_ = 0, child_ = 0;
};

TEST_F(Sleeper, StopsResumesAndExits) {
  kill(shell_, SIGSTOP);
  EXPECT_TRUE(shows([&](const auto& table) { return state_in(table, shell_) == 'T'; }));
  kill(shell_, SIGCONT);
  EXPECT_TRUE(shows([&](const auto& table) { return state_in(table, shell_) == 'S'; }));
  kill(shell_, SIGKILL);
  EXPECT_TRUE(shows([&](const auto& table) { return !state_in(table, shell_); }));
}

TEST_F(Sleeper, BecomesAnotherProgram) {
  EXPECT_TRUE(scan_processes().marked(mark_).empty());
  kill(child_, SIGKILL);
  EXPECT_TRUE(shows([&](const auto& table) { return table.marked(mark_).size() == 1; }));
}

TEST_F(Sleeper, LosesItsParent) {
  kill(shell_, SIGKILL);
  EXPECT_TRUE(
      shows([&](const auto& table) { return table.children(shell_).empty() && state_in(table, child_); }));
}

}  // namespace
}  // namespace holdfast
