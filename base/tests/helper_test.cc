#include <gtest/gtest.h>
#include <signal.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <thread>
#include <vector>

#include "base/process/process.h"

namespace holdfast {
namespace {

constexpr Duration time_limit = Duration::seconds(60);

TEST(Helper, IsAProcessOfItsOwnAndNoCopy) {
  pid_t wrote = 0;
  EXPECT_EQ(run_in_helper([&] { return wrote = getpid(), 7; }, time_limit, "it").value(), 7);
  EXPECT_NE(wrote, 0);
  EXPECT_NE(wrote, getpid());
  wrote = 0;
  EXPECT_EQ(run_in_copy([&] { return wrote = getpid(), 8; }, time_limit, "it").value(), 8);
  EXPECT_EQ(wrote, 0);
}

TEST(Helper, HasAnErrnoThatItsCallerDoesNotTouch) {
  std::atomic<int> step = 0;
  const auto work = [&] {
    close(-1);
    step = 1;
    while (step != 2) sched_yield();
    return errno;
  };
  const auto meddle = [&] {
    const bool failed_there = step == 1;
    errno = ENOENT;
    if (failed_there) step = 2;
    return true;
  };
  EXPECT_EQ(run_in_helper(work, time_limit, "it", meddle).value(), EBADF);
}

TEST(Helper, ThatHangsOrCrashesIsIsolated) {
  EXPECT_EQ(run_in_helper(pause, Duration::milliseconds(20), "it").error().code, ErrorCode::timeout);
  EXPECT_EQ(run_in_helper(pause, time_limit, "it", [] { return false; }).error().code, ErrorCode::cancelled);
  static std::atomic<bool> handled = false;
  const auto before = signal(SIGUSR1, [](int) { handled = true; });
  const auto ended = run_in_helper([] { return kill(getpid(), SIGUSR1); }, time_limit, "it");
  signal(SIGUSR1, before);
  ASSERT_FALSE(ended);
  EXPECT_NE(ended.error().message.find("killed by signal " + std::to_string(SIGUSR1)), std::string::npos);
  EXPECT_FALSE(handled);
}

TEST(Helper, ProgramsRunSideBySide) {
  std::vector<std::thread> callers;
  for (int i = 0; i < 16; ++i)
    callers.emplace_back([word = std::to_string(i), i] {
      const auto ran = run_program({"sh", "-c", "echo $0; exit $0", word}, time_limit);
      ASSERT_TRUE(ran);
      EXPECT_EQ(ran->output, word + "\n");
      EXPECT_EQ(ran->exit_code, i);
    });
  for (auto& caller : callers) caller.join();
  EXPECT_EQ(run_program({"no-such-program"}, time_limit).error().code, ErrorCode::not_found);
}

TEST(Helper, KillsTheDescendantsOfAProgramThatItKills) {
  std::string output;
  ProgramOptions options;
  options.on_output = [&](std::string_view part) { output += part; };
  const auto ran = run_program(
      {"sh", "-c", "(sleep 1000 & echo $!; wait) & wait"}, time_limit,
      [&] { return !output.ends_with('\n'); }, options);
  ASSERT_EQ(ran.error().code, ErrorCode::cancelled);
  const auto is_running = [pid = std::stoi(output)] {
    const auto process = read_process(pid);
    return process && process->state != 'Z';
  };
  for (int wait = 0; wait < 10'000 && is_running(); ++wait) usleep(1000);
  EXPECT_FALSE(is_running());
}

}  // namespace
}  // namespace holdfast
