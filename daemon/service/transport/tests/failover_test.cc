// Broken connections and dead networks, under load.
#include "service/transport/tests/harness.h"

namespace holdfast::testing {
namespace {

using Clock = std::chrono::steady_clock;

// Node 1 reaches node 2 through one relay a network.
struct Relayed : Cluster {
  explicit Relayed(std::vector<std::string> addresses) : Cluster(addresses), a(add(1)), b(add(2)) {
    uint16_t port = free_port(networks);
    for (auto& address : networks) {
      relays.push_back(std::make_shared<Relay>(io, address, port, b.config.networks[0].port));
      relays.back()->start();
    }
    a.config.dial_backoff_max = Duration::milliseconds(200);  // cuts follow each other faster than in life
    start(a);
    start(b);
    connect_all(2, port);
  }
  ~Relayed() {
    for (auto& relay : relays) relay->stop();
    io.poll();
  }
  bool both_connected() { return a.transport->connected(NodeId{2}) && b.transport->connected(NodeId{1}); }
  // Numbered messages both ways, as many as the queue takes, up to `total`.
  void feed(int total) {
    std::string filler(200, '.');
    while (sent_a < total && a.transport->send_message(NodeId{2}, 0, std::to_string(sent_a) + filler))
      ++sent_a;
    while (sent_b < total && b.transport->send_message(NodeId{1}, 0, std::to_string(sent_b) + filler))
      ++sent_b;
  }
  void expect_in_order(const Recorder& events, int total) {
    ASSERT_EQ(events.messages.size(), static_cast<size_t>(total));
    for (int i = 0; i < total; ++i) ASSERT_EQ(atoi(events.messages[static_cast<size_t>(i)].c_str()), i);
  }
  Node &a, &b;
  std::vector<std::shared_ptr<Relay>> relays;
  int sent_a = 0, sent_b = 0;
};

TEST(Failover, NothingIsLostOrDoubledWhenConnectionsAreCut) {
  Relayed net({"127.0.0.1"});
  ASSERT_SOON(net, net.both_connected());
  constexpr int rounds = 10, each = 2000;
  for (int round = 1; round <= rounds; ++round) {
    net.feed(round * each);
    size_t goal = static_cast<size_t>(round) * each - each / 2;
    ASSERT_SOON(net, net.b.events.messages.size() > goal);
    net.relays[0]->cut();
  }
  ASSERT_SOON(net,
              net.a.events.messages.size() >= rounds * each && net.b.events.messages.size() >= rounds * each);
  net.expect_in_order(net.a.events, rounds * each);
  net.expect_in_order(net.b.events, rounds * each);
  EXPECT_GT(net.relays[0]->connections(), 3);
  EXPECT_EQ(net.a.count("channel-reset") + net.b.count("channel-reset"), 0u);
  EXPECT_EQ(net.a.count("session-bad-order") + net.b.count("session-bad-order"), 0u);
}

TEST(Failover, ALargeMessageSurvivesCuts) {
  Relayed net({"127.0.0.1"});
  ASSERT_SOON(net, net.both_connected());
  std::string large(24 << 20, 'x');
  for (size_t i = 0; i < large.size(); i += 1000) large[i] = static_cast<char>(i / 1000);
  ASSERT_TRUE(net.a.transport->send_message(NodeId{2}, 0, large));
  for (int i = 0; i < 3; ++i) {
    net.run_for(3);
    net.relays[0]->cut();
    ASSERT_SOON(net, net.both_connected());
  }
  ASSERT_SOON(net, !net.b.events.messages.empty());
  EXPECT_TRUE(net.b.events.messages[0] == large);
}

TEST(Failover, ADeadNetworkCostsLessThanASecond) {
  Relayed net({"127.0.0.1", "127.0.0.2"});
  ASSERT_SOON(net, net.both_connected());
  net.feed(100);
  ASSERT_SOON(net, net.b.events.messages.size() == 100 && net.a.events.messages.size() == 100);
  constexpr size_t payload_bytes = size_t{2} * 100 * 200;  // 100 messages in each direction
  const size_t dead = net.relays[0]->forwarded_tcp_bytes() > payload_bytes ? 0 : 1;
  const Relay& spare = *net.relays[1 - dead];
  ASSERT_LT(spare.forwarded_tcp_bytes(), payload_bytes);
  net.relays[dead]->set_hole(true);
  auto since = Clock::now();
  net.feed(200);
  ASSERT_SOON(net, net.b.events.messages.size() == 200 && net.a.events.messages.size() == 200);
  EXPECT_LT(Clock::now() - since, std::chrono::milliseconds(1000));
  net.expect_in_order(net.a.events, 200);
  net.expect_in_order(net.b.events, 200);
  EXPECT_GT(spare.forwarded_tcp_bytes(), payload_bytes);
  EXPECT_EQ(net.a.events.disconnects, 0) << "the session moved, the peer was never without one";
}

TEST(Failover, HeartbeatsGoOnWithoutASession) {
  Relayed net({"127.0.0.1"});
  ASSERT_SOON(net, net.both_connected());
  auto beat = [&] {
    net.a.transport->send_datagram(NodeId{2}, 0, "x");
    net.b.transport->send_datagram(NodeId{1}, 0, "x");
    return !net.a.events.datagrams.empty() && !net.b.events.datagrams.empty();
  };
  ASSERT_SOON(net, beat());
  for (int i = 0; i < 20; ++i) {
    net.relays[0]->cut();
    net.a.events.datagrams.clear();
    net.b.events.datagrams.clear();
    ASSERT_SOON(net, beat());
    if (i % 2 == 0) continue;
    ASSERT_SOON(net, net.both_connected());
  }
  // Old keys go only when newer ones are in use: nothing but a late datagram may have met an unknown one.
  EXPECT_LT(net.b.count("datagram-unknown-key"), 5u);
}

TEST(Failover, ADeadNetworkAtTheStartDoesNotDelay) {
  Relayed net({"127.0.0.1", "127.0.0.2"});
  net.relays[0]->set_hole(true);
  auto since = Clock::now();
  ASSERT_SOON(net, net.both_connected());
  EXPECT_LT(Clock::now() - since, std::chrono::milliseconds(1000));
}

TEST(Failover, AllNetworksDeadIsADisconnect) {
  Relayed net({"127.0.0.1", "127.0.0.2"});
  ASSERT_SOON(net, net.both_connected());
  for (auto& relay : net.relays) relay->set_hole(true);
  ASSERT_SOON(net, net.a.events.disconnects == 1 && net.b.events.disconnects == 1);
  EXPECT_NE(net.a.events.last_disconnect.find("acknowledged nothing"), std::string::npos)
      << net.a.events.last_disconnect;
  net.feed(50);
  for (auto& relay : net.relays) relay->set_hole(false);
  ASSERT_SOON(net, net.b.events.messages.size() == 50 && net.a.events.messages.size() == 50);
  net.expect_in_order(net.a.events, 50);
}

}  // namespace
}  // namespace holdfast::testing
