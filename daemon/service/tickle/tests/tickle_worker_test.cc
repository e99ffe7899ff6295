// Runs the worker against a real kernel. Both addresses are on the loopback interface of a new namespace.
#include "service/tickle/tickle_worker.h"

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sched.h>

#include <array>
#include <cstdlib>

#include "base/time/clock.h"
#include "netaddr/socket_address.h"

namespace holdfast {
namespace {

class Tickling : public ::testing::Test {
 protected:
  void SetUp() override {
    if (geteuid() != 0) GTEST_SKIP() << "needs root for a network namespace";
    ASSERT_EQ(unshare(CLONE_NEWNET), 0);
    // With this setting, the kernel would let the worker bind to an address that it does not have.
    ASSERT_EQ(system("ip link set lo up && echo 1 >/proc/sys/net/ipv4/ip_nonlocal_bind"), 0);
    client_ = Descriptor(socket(AF_INET, SOCK_RAW | SOCK_NONBLOCK, IPPROTO_TCP));
    const netaddr::SocketAddress local(connection_.client, 0);
    ASSERT_EQ(bind(client_.get(), local.get(), local.size()), 0);
    previous_owner_.share({{address_, {connection_}}});
    previous_owner_.connected(NodeId{2});
    worker_.connected(NodeId{1});
  }
  static void add_address() { ASSERT_EQ(system("ip addr add 10.9.0.1/32 dev lo"), 0); }
  void serve(bool is_ready) { worker_.apply({.served = {{address_, "db", "ip", 7, is_ready}}}); }
  // Runs the worker now and at its next deadline.
  bool is_tickled() {
    sleep_for(Duration::milliseconds(worker_.work().count()));
    worker_.work();
    std::array<char, 100> packet{};
    return recv(client_.get(), packet.data(), packet.size(), 0) > 0;
  }

  const netaddr::Address address_{AF_INET, {10, 9, 0, 1}};
  const netaddr::Connection connection_{{AF_INET, {127, 0, 0, 2}}, 1001, 80};
  Descriptor client_;
  bool has_lease_ = true;
  size_t reported_ = 0;
  std::vector<std::string> sent_;
  TickleWorker worker_{{.send = [this](NodeId, std::string payload) { sent_.push_back(std::move(payload)); },
                        .has_lease = [this] { return has_lease_; },
                        .on_tickled = [this](const std::string&, size_t count) { reported_ += count; },
                        .on_stored = [](size_t) {},
                        .warn = [](const std::string& text) { ADD_FAILURE() << text; }}};
  ConnectionExchange previous_owner_{
      [this](NodeId, const std::string& payload) { worker_.receive(NodeId{1}, payload); }};
};

TEST_F(Tickling, WaitsForTheLease) {
  add_address();
  has_lease_ = false;
  serve(true);
  EXPECT_FALSE(is_tickled());
  has_lease_ = true;
  EXPECT_TRUE(is_tickled());
  EXPECT_EQ(reported_, 1u);
}

TEST_F(Tickling, WaitsForTheAddress) {
  serve(true);
  EXPECT_FALSE(is_tickled());
  add_address();
  EXPECT_TRUE(is_tickled());
}

TEST_F(Tickling, StopsWhenTheAddressIsReleased) {
  add_address();
  serve(true);
  worker_.apply({.released = {{address_, "db"}}});
  worker_.work();
  EXPECT_EQ(reported_, 0u);
}

TEST_F(Tickling, WaitsForTheGroupAndPassesTheListOnMeanwhile) {
  add_address();
  serve(false);
  EXPECT_FALSE(is_tickled());
  ConnectionExchange next_owner([](NodeId, const std::string&) {});
  for (const auto& payload : sent_) ASSERT_TRUE(next_owner.receive(NodeId{2}, payload));
  EXPECT_EQ(next_owner.stored(address_), std::vector{connection_});
  serve(true);
  EXPECT_TRUE(is_tickled());
}

}  // namespace
}  // namespace holdfast
