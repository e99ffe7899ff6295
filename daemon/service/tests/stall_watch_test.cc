#include "service/host/stall_watch.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>

#include "journal/journal.h"

#include <utility>

namespace holdfast {
namespace {
std::string logged;
std::vector<Priority> priorities;
}  // namespace

void log(Priority priority, const std::string& text) {
  logged += text;
  priorities.push_back(priority);
}

namespace {

// Runs `handler` between two long idle waits, and returns the log output.
std::string log_of(const std::function<void()>& handler) {
  asio::io_context io;
  asio::steady_timer timer(io, std::chrono::milliseconds(50));
  std::optional<StallWatch> watch;
  timer.async_wait([&](asio::error_code) {
    watch.emplace();
    handler();
    timer.expires_after(std::chrono::milliseconds(50));
    timer.async_wait([](asio::error_code) { StallWatch::done("the handler after the wait"); });
  });
  io.run();
  return std::exchange(logged, {});
}

TEST(StallWatch, IgnoresIdleTime) {
  EXPECT_EQ(log_of([] {}), "");
}

TEST(StallWatch, NamesTheSlowHandler) {
  const std::string said = log_of([] {
    usleep(50'000);
    StallWatch::done("a client");
  });
  EXPECT_NE(said.find("ms for: a client"), std::string::npos) << said;
}

TEST(StallWatch, DetectsStallsOutsideTheCore) {
  EXPECT_NE(log_of([] { usleep(50'000); }).find("sockets and timers"), std::string::npos);
}

TEST(StallWatch, RepeatsItsWarningOnlyForAMuchLongerStall) {
  priorities.clear();
  log_of([] {
    for (const int ms : {400, 50, 1600}) {
      usleep(ms * 1000);
      StallWatch::done("a client");
    }
  });
  EXPECT_EQ(priorities, (std::vector{Priority::warning, Priority::debug, Priority::warning}));
}

}  // namespace
}  // namespace holdfast
