#include "service/transport/link_watch.h"

#include <gtest/gtest.h>
#include <sched.h>
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <optional>

namespace holdfast::transport {
namespace {

using namespace std::chrono_literals;

// Moves the thread into a new network namespace, and does not move it back.
TEST(LinkWatch, WakesOnlyForTheWatchedAddress) {
  if (geteuid() != 0) GTEST_SKIP() << "needs root for a network namespace";
  const auto ip = [](const std::string& words) { ASSERT_EQ(system(("ip " + words).c_str()), 0); };
  ASSERT_EQ(unshare(CLONE_NEWNET), 0);
  ip("link set lo up");
  struct Case {
    std::string own, options, other;
  };
  for (const auto& [own, options, other] :
       {Case{"10.9.0.1", "", "10.9.0.2"}, Case{"10.9.1.1", "peer 10.9.1.9", "10.9.1.2"},
        Case{"fd00::1", "nodad", "fd00::2"}, Case{"fd00::101", "peer fd00::109 nodad", "fd00::102"}}) {
    SCOPED_TRACE(own);
    ip("addr add " + other + " dev lo");
    asio::io_context io;
    std::optional<bool> up;
    const auto watch = std::make_shared<LinkWatch>(io, std::vector{asio::ip::make_address(own)},
                                                   [&](int, bool now) { up = now; });
    const auto becomes = [&](bool wanted) {
      while (up != wanted && io.run_one_for(10s) > 0) continue;
      return up == wanted;
    };
    watch->start();
    ASSERT_TRUE(becomes(false));
    io.poll();
    ip("addr replace " + other + " dev lo valid_lft 100 preferred_lft 100");
    EXPECT_EQ(io.poll(), 0U);
    ip("addr add " + own + " " + options + " dev lo valid_lft 100 preferred_lft 100");
    EXPECT_TRUE(becomes(true));
    ip("addr flush dev lo to " + own);
    EXPECT_TRUE(becomes(false));
    watch->close();
  }
}

}  // namespace
}  // namespace holdfast::transport
