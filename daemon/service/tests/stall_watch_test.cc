#include "service/host/stall_watch.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>

#include "journal/journal.h"

namespace holdfast {
namespace {
std::string logged;
}

void log(Priority, const std::string& text) {
  logged += text;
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

}  // namespace
}  // namespace holdfast
