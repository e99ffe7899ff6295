#include "holdfast/client.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <future>

#include "base/version.h"
#include "fake_service.h"
#include "holdfast/elsewhere.h"

namespace holdfast::client {
namespace {

using testing::FakeService;
constexpr Duration soon = Duration::milliseconds(2000);

TEST(Client, SaysHowToStartAServiceThatIsNotThere) {
  auto c = Client::connect("/tmp/holdfast-no-such-socket", soon, "test");
  ASSERT_FALSE(c);
  EXPECT_EQ(c.error().code, ErrorCode::unreachable);
  EXPECT_NE(c.error().hint.find("systemctl"), std::string::npos);
  EXPECT_EQ(Client::connect(std::string(200, 'x'), soon, "t").error().code, ErrorCode::invalid_argument);
}

TEST(Client, WaitsBeyondItsTimeoutOnlyWhileTheRequestAdvances) {
  for (const bool advances : {true, false}) {
    std::promise<void> finished;
    FakeService service([&](const api::Request&) {
      finished.get_future().wait();
      return std::vector<api::Response>(1);
    });
    auto c = Client::connect(service.path(), soon, "test");
    ASSERT_TRUE(c);
    int checks = 0;
    c->while_waiting([&] {
      if (++checks == 2) finished.set_value();  // after 4 s
      return advances;
    });
    EXPECT_EQ(c->apply({}, Duration::seconds(3)).has_value(), advances);
    if (checks < 2) finished.set_value();
  }
}

TEST(Client, SendsVersionsAndGetsTheStatus) {
  FakeService service([](const api::Request&) {
    api::Response r;
    r.mutable_status()->set_cluster_name("prod");
    return std::vector{r};
  });
  auto c = Client::connect(service.path(), soon, "test");
  ASSERT_TRUE(c);
  auto status = c->status(soon);
  ASSERT_TRUE(status) << status.error().text();
  EXPECT_EQ(status->cluster_name(), "prod");
  ASSERT_TRUE(c->status(soon));  // the connection serves several requests
  auto seen = service.requests();
  ASSERT_EQ(seen.size(), 2u);
  EXPECT_EQ(seen[0].version_max(), protocol_version_max);
  EXPECT_EQ(seen[0].client(), "test");
  EXPECT_NE(seen[0].id(), seen[1].id());
}

TEST(Client, AnErrorOfTheServiceKeepsCodeReasonAndHint) {
  FakeService service([](const api::Request&) {
    api::Response r;
    r.set_error(static_cast<uint32_t>(ErrorCode::busy));
    r.set_message("cannot evict node 'n2': the node is up");
    r.set_hint("stop it first");
    return std::vector{r};
  });
  auto c = Client::connect(service.path(), soon, "test");
  ASSERT_TRUE(c);
  auto answer = c->command({}, soon);
  ASSERT_FALSE(answer);
  EXPECT_EQ(answer.error().code, ErrorCode::busy);
  EXPECT_EQ(answer.error().message, "cannot evict node 'n2': the node is up");
  EXPECT_EQ(answer.error().hint, "stop it first");
}

TEST(Client, SilenceIsATimeoutAndEndsTheConnection) {
  FakeService service([](const api::Request&) { return std::vector<api::Response>(); });
  auto c = Client::connect(service.path(), soon, "test");
  ASSERT_TRUE(c);
  auto answer = c->status(Duration::milliseconds(50));
  ASSERT_FALSE(answer);
  EXPECT_EQ(answer.error().code, ErrorCode::timeout);
  EXPECT_TRUE(answer.error().uncertain());
  EXPECT_EQ(c->status(soon).error().code, ErrorCode::connection_lost);
}

TEST(Client, RefusesNonsense) {
  for (std::string bytes :
       {std::string("\xff\xff\xff\xff garbage"), std::string("\x03\0\0\0\xff\xff\xff", 7)}) {
    FakeService service([](const api::Request&) { return std::vector<api::Response>(); });
    service.answer_with_bytes(bytes);
    auto c = Client::connect(service.path(), soon, "test");
    ASSERT_TRUE(c);
    EXPECT_EQ(c->status(soon).error().code, ErrorCode::corrupt);
  }
}

TEST(Client, AClosedConnectionIsLost) {
  FakeService service([](const api::Request&) { return std::vector<api::Response>(); });
  service.answer_with_bytes(std::string("\x10\0\0\0half", 8));
  auto c = Client::connect(service.path(), soon, "test");
  ASSERT_TRUE(c);
  EXPECT_EQ(c->status(soon).error().code, ErrorCode::connection_lost);
}

TEST(Client, EventsComeOneByOne) {
  FakeService service([](const api::Request& q) {
    EXPECT_TRUE(q.subscribe().history());
    std::vector<api::Response> out(3);
    for (uint64_t i = 0; i < 3; ++i) out[i].mutable_event()->set_number(i + 1);
    out[2].mutable_event()->set_dropped(7);
    return out;
  });
  auto c = Client::connect(service.path(), soon, "test");
  ASSERT_TRUE(c);
  ASSERT_TRUE(c->subscribe(true, soon));
  std::vector<uint64_t> seen;
  ASSERT_TRUE(c->for_each_event([&](const api::Event& e) {
    seen.push_back(e.number());
    return e.dropped() == 0;
  }));
  EXPECT_EQ(seen, (std::vector<uint64_t>{1, 2, 3}));
  // No event in time: the stream is still there.
  EXPECT_EQ(c->next_event(Duration::milliseconds(20)).error().code, ErrorCode::timeout);
  EXPECT_GE(c->descriptor(), 0);
}

TEST(Client, SilenceDoesNotEndThePastEvents) {
  for (const bool answers : {true, false}) {
    FakeService service([&](const api::Request& request) {
      std::vector<api::Response> out(request.has_subscribe() || answers ? 1 : 0);
      if (request.has_subscribe()) out[0].mutable_event()->set_number(1);
      return out;
    });
    auto client = Client::connect(service.path(), soon, "test");
    ASSERT_TRUE(client);
    const auto events = client->past_events({}, answers ? soon : Duration::milliseconds(400));
    ASSERT_EQ(events.has_value(), answers);
    EXPECT_TRUE(answers ? events->size() == 1 : events.error().code == ErrorCode::timeout);
  }
}

// The configuration of a node whose service plays `phase`; none: it does not run.
struct Host {
  explicit Host(std::string phase, std::vector<NodeConfig::Peer> peers = {})
      : service([phase](const api::Request& q) {
          EXPECT_TRUE(q.status().brief());
          api::Response r;
          r.mutable_status()->set_phase(phase);
          return std::vector{r};
        }) {
    char name[] = "/tmp/holdfast-host-XXXXXX";
    folder = mkdtemp(name);
    NodeConfig c;
    c.cluster_id = "6f1c2a34-9b0e-4d57-8a61-3c5f0e2b7d19";
    c.cluster_name = "prod";
    c.node_name = "n1";
    c.node = NodeId{1};
    c.networks.push_back({"lan", "192.0.2.11", 7420});
    c.peers = std::move(peers);
    c.quorum = {"local", folder + "/quorum", ""};
    c.tls_dir = c.state_dir = c.runtime_dir = folder;
    if (!phase.empty()) std::filesystem::create_symlink(service.path(), c.socket_path());
    wish.config_path = folder + "/holdfast.toml";
    EXPECT_TRUE(save_node_config(c, wish.config_path));
    for (const char* file : {"/authority.pem", "/node.pem", "/node.key"}) std::ofstream(folder + file) << "x";
  }
  ~Host() { std::filesystem::remove_all(folder); }
  Result<Client> connect() { return connect_anywhere(wish, soon, "test", nullptr); }

  FakeService service;
  std::string folder;
  Wish wish;
};
const NodeConfig::Peer nobody{"n2", NodeId{2}, {"127.0.0.1"}, 1};

TEST(Anywhere, TheServiceOfThisMachineComesFirst) {
  Host host("member", {nobody});
  auto c = host.connect();
  ASSERT_TRUE(c) << c.error().text();
  EXPECT_EQ(c->node(), "");
  host.wish.node = "n1";
  EXPECT_TRUE(host.connect());
}

TEST(Anywhere, WhoIsNoMemberStillAnswersWhenNobodyElseDoes) {
  Host host("joining", {nobody});
  auto c = host.connect();
  ASSERT_TRUE(c) << c.error().text();
  EXPECT_EQ(c->node(), "");
}

TEST(Anywhere, WithoutAnyServiceEachReasonIsTold) {
  Host alone(""), two("", {nobody});
  auto c = alone.connect();
  ASSERT_FALSE(c);
  EXPECT_EQ(c.error().code, ErrorCode::unreachable);
  EXPECT_NE(c.error().hint.find("systemctl"), std::string::npos);
  c = two.connect();
  ASSERT_FALSE(c);
  EXPECT_EQ(c.error().code, ErrorCode::unreachable);
  EXPECT_NE(c.error().message.find(two.folder), std::string::npos) << c.error().text();
  EXPECT_NE(c.error().message.find("node 'n2': "), std::string::npos) << c.error().text();
}

// Somebody who is not root cannot read the key, and most cannot even read the configuration.
TEST(Anywhere, OtherUsersKeepTheLocalServiceAndAreToldSo) {
  if (geteuid() != 0) GTEST_SKIP() << "needs root to become somebody else";
  Host host("", {nobody});
  std::filesystem::permissions(host.folder, std::filesystem::perms(0755));
  ASSERT_EQ(seteuid(65534), 0);
  auto c = host.connect();
  host.wish.node = "n2";
  auto named = host.connect();
  ASSERT_EQ(seteuid(0), 0);
  ASSERT_FALSE(c);
  EXPECT_EQ(c.error().code, ErrorCode::unreachable);
  EXPECT_NE(c.error().hint.find("as root to use another node"), std::string::npos) << c.error().text();
  ASSERT_FALSE(named);
  EXPECT_EQ(named.error().code, ErrorCode::permission);
  EXPECT_NE(named.error().text().find("as root"), std::string::npos) << named.error().text();
}

}  // namespace
}  // namespace holdfast::client
