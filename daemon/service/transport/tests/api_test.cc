// The API of one node for programs of another: real TLS, the real ApiSocket, the real client.
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <thread>

#include "base/time/clock.h"
#include "holdfast/elsewhere.h"
#include "pki/tls_client.h"
#include "service/api/api_socket.h"
#include "service/transport/tests/harness.h"

namespace holdfast::testing {
namespace {

constexpr Duration time_limit = Duration::seconds(20);

// Node 1 has a certificate and no service; its programs ask nodes 2 and 3.
struct Elsewhere : Cluster {
  struct Server {
    Node* node;
    std::unique_ptr<ApiSocket> api;
    std::string phase = "member";
    std::vector<std::string> asked_by;  // each request
    std::vector<uint64_t> clients;
    int closed = 0;
  };

  Elsewhere() : n1(add(1)) {
    char name[] = "/tmp/holdfast-elsewhere-XXXXXX";
    folder = mkdtemp(name);
    config.cluster_id = id;
    config.node_name = "n1";
    config.node = NodeId{1};
    config.networks.push_back({"net0", "127.0.0.1", n1.config.networks[0].port});
    config.tls_dir = config.state_dir = config.runtime_dir = folder;
    use_certificate(n1.config.certificate_pem, n1.config.private_key_pem);
    for (uint64_t number : {2, 3}) serve(number);
    connect_all();
  }
  ~Elsewhere() {
    for (auto& server : servers) server.api.reset();
    std::filesystem::remove_all(folder);
  }

  void serve(uint64_t number) {
    Server& server = servers.emplace_back();
    server.node = &add(number);
    start(*server.node);
    server.api = std::make_unique<ApiSocket>(
        io, folder + "/not-opened",
        ApiSocket::Handlers{[&server](uint64_t client, const api::Request& request, const core::Asker& asker,
                                      const std::string& who) {
                              EXPECT_TRUE(asker.administrator);
                              server.asked_by.push_back(who);
                              server.clients.push_back(client);
                              if (request.has_subscribe()) return;
                              api::Response response;
                              response.set_id(request.id());
                              response.mutable_status()->set_phase(server.phase);
                              response.mutable_status()->set_node_name(server.node->config.self_name);
                              server.api->send(client, std::move(response));
                            },
                            [&server](uint64_t) { ++server.closed; }});
    server.node->transport->set_api([&server](std::shared_ptr<ApiStream> client, const std::string& node) {
      server.api->serve(std::move(client), "root@" + node);
    });
    config.peers.push_back({server.node->config.self_name,
                            server.node->config.self,
                            {"127.0.0.1"},
                            server.node->config.networks[0].port});
  }
  void use_certificate(const std::string& certificate, const std::string& key) {
    std::ofstream(folder + "/authority.pem") << authority.certificate_pem;
    std::ofstream(folder + "/node.pem") << certificate;
    std::ofstream(folder + "/node.key") << key;
  }
  // What blocks runs beside the loop.
  template <typename Call>
  auto beside(Call call) {
    std::optional<decltype(call())> result;
    std::atomic<bool> done = false;
    std::thread thread([&] {
      result = call();
      done = true;
    });
    EXPECT_TRUE(run_until([&] { return done.load(); }, 60));
    thread.join();
    return std::move(*result);
  }
  Result<client::Client> ask(const std::string& node) {
    return beside([&] { return client::connect_node(config, node, time_limit, "test"); });
  }
  Result<client::Client> ask_any() {
    return beside([&] { return client::connect_elsewhere(config, time_limit, "test"); });
  }
  std::vector<PeerConfig> all_but(uint64_t number) {
    auto list = peer_list();
    std::erase_if(list, [&](const auto& peer) { return peer.id.value == number; });
    return list;
  }

  std::string folder;
  NodeConfig config;
  Node& n1;
  std::deque<Server> servers;
};

TEST(Api, RootOfAnotherNodeIsServedAsAnAdministrator) {
  Elsewhere net;
  auto client = net.ask("n2");
  ASSERT_TRUE(client) << client.error().text();
  EXPECT_EQ(client->node(), "n2");
  auto status = net.beside([&] { return client->status(time_limit); });
  ASSERT_TRUE(status) << status.error().text();
  EXPECT_EQ(status->node_name(), "n2");
  ASSERT_EQ(net.servers[0].asked_by.size(), 2u);
  EXPECT_EQ(net.servers[0].asked_by[0], "root@n1 via test");
  *client = *net.ask("n3");  // who leaves is noticed
  ASSERT_SOON(net, net.servers[0].closed == 1);
}

TEST(Api, AnUnknownNodeIsNamedWithThoseThatThereAre) {
  Elsewhere net;
  auto client = net.ask("n9");
  ASSERT_FALSE(client);
  EXPECT_EQ(client.error().code, ErrorCode::not_found);
  EXPECT_NE(client.error().hint.find("n1, n2, n3"), std::string::npos) << client.error().hint;
}

TEST(Api, ACertificateOfAnotherAuthorityIsRefused) {
  Elsewhere net;
  auto other = *pki::create_authority("test", net.id, 30);
  auto pair = *pki::issue_node(other, "n1", NodeId{1}, net.id, 30);
  net.use_certificate(pair.certificate_pem, pair.private_key_pem);
  auto client = net.ask("n2");
  ASSERT_FALSE(client);
  EXPECT_EQ(client.error().code, ErrorCode::permission) << client.error().text();
  EXPECT_TRUE(net.servers[0].asked_by.empty());
  ASSERT_SOON(net, net.servers[0].node->count("refused-tls") == 1);  // perhaps after the client has left
}

TEST(Api, AnotherClusterIsAskedNothing) {
  Elsewhere net;
  std::ofstream(net.folder + "/authority.pem") << pki::create_authority("x", net.id, 30)->certificate_pem;
  auto client = net.ask("n2");
  ASSERT_FALSE(client);
  EXPECT_EQ(client.error().code, ErrorCode::permission) << client.error().text();
  EXPECT_TRUE(net.servers[0].asked_by.empty());
}

TEST(Api, ARevokedCertificateEndsWhatRunsAndIsRefused) {
  Elsewhere net;
  auto client = net.ask("n2");
  ASSERT_TRUE(client) << client.error().text();
  net.servers[0].node->transport->set_revoked({pki::fingerprint(net.n1.config.certificate_pem)});
  ASSERT_SOON(net, net.servers[0].closed == 1);
  auto event = net.beside([&] { return client->next_event(time_limit); });
  ASSERT_FALSE(event);
  EXPECT_EQ(event.error().code, ErrorCode::connection_lost) << event.error().text();
  auto again = net.ask("n2");
  ASSERT_FALSE(again);
  EXPECT_EQ(again.error().code, ErrorCode::permission);
  EXPECT_NE(again.error().message.find("was revoked"), std::string::npos) << again.error().text();
}

TEST(Api, AnEvictedNodeIsRefusedEverywhere) {
  Elsewhere net;
  auto client = net.ask("n2");
  ASSERT_TRUE(client) << client.error().text();
  for (auto& server : net.servers) server.node->transport->set_peers(net.all_but(1));
  ASSERT_SOON(net, net.servers[0].closed == 1);
  auto again = net.ask_any();
  ASSERT_FALSE(again);
  EXPECT_EQ(again.error().code, ErrorCode::unreachable);
  for (const char* name : {"n2", "n3"})
    EXPECT_NE(again.error().message.find("is not in the configuration of node '" + std::string(name)),
              std::string::npos)
        << again.error().text();
}

TEST(Api, OneThatHangsOrIsNoMemberIsPassedOver) {
  Elsewhere net;
  int hangs =
      socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);  // the kernel takes connections, nobody else does
  sockaddr_in here{};
  here.sin_family = AF_INET;
  here.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof here;
  ASSERT_EQ(bind(hangs, reinterpret_cast<sockaddr*>(&here), size), 0);
  ASSERT_EQ(listen(hangs, 8), 0);
  ASSERT_EQ(getsockname(hangs, reinterpret_cast<sockaddr*>(&here), &size), 0);
  net.config.peers.insert(net.config.peers.begin(), {"n4", NodeId{4}, {"127.0.0.1"}, ntohs(here.sin_port)});
  net.servers[0].phase = "joining";
  auto client = net.ask_any();
  ASSERT_TRUE(client) << client.error().text();
  EXPECT_EQ(client->node(), "n3");
  EXPECT_EQ(net.servers[0].asked_by.size(), 1u);
  net.servers[1].phase = "waiting";
  auto none = net.ask_any();
  ASSERT_FALSE(none);
  EXPECT_NE(none.error().message.find("'n4': holdfastd at 127.0.0.1"), std::string::npos)
      << none.error().text();
  EXPECT_NE(none.error().message.find("'n3': the node is not in the cluster (waiting"), std::string::npos)
      << none.error().text();
  close(hangs);
}

TEST(Api, ANodeAtTheAddressOfAnotherIsNotTakenForIt) {
  Elsewhere net;
  net.config.peers[0].port = net.config.peers[1].port;
  auto client = net.ask("n2");
  ASSERT_FALSE(client);
  EXPECT_EQ(client.error().code, ErrorCode::permission);
  EXPECT_NE(client.error().message.find("node 'n3' answers at"), std::string::npos) << client.error().text();
}

TEST(Api, GarbageEndsItsOwnConnectionOnly) {
  Elsewhere net;
  auto good = net.ask("n2");
  ASSERT_TRUE(good) << good.error().text();
  const pki::KeyPair own{net.n1.config.certificate_pem, net.n1.config.private_key_pem};
  const std::string address = "127.0.0.1:" + std::to_string(net.config.peers[0].port);
  for (std::string bytes : {std::string("\xff\xff\xff\xff"), std::string("\x03\0\0\0\xff\xff\xff", 7)}) {
    auto answer = net.beside([&]() -> Result<size_t> {
      const Instant end = uptime_now() + time_limit;
      HOLDFAST_TRY(auto raw, pki::TlsClient::connect(address, pki::api_alpn, &own, end));
      RETURN_IF_ERROR(raw.write(bytes, end));
      char byte = 0;
      return raw.read(&byte, 1, end);
    });
    ASSERT_FALSE(answer);
    EXPECT_EQ(answer.error().code, ErrorCode::connection_lost) << answer.error().text();
  }
  EXPECT_TRUE(net.beside([&] { return good->status(time_limit); }));
}

TEST(Api, ASlowReaderLearnsWhatItMissedAndDelaysNobody) {
  Elsewhere net;
  auto& server = net.servers[0];
  auto slow = net.ask("n2");
  ASSERT_TRUE(slow) << slow.error().text();
  ASSERT_TRUE(slow->subscribe(false, time_limit));
  ASSERT_SOON(net, server.clients.size() == 2);
  api::Response event;
  event.mutable_event()->set_cause(std::string(64 << 10, 'x'));
  const uint64_t sent = 400;  // 26 MiB: more than kernel and queue take
  for (uint64_t i = 1; i <= sent; ++i) {
    event.mutable_event()->set_number(i);
    server.api->send(server.clients[0], event);
  }
  ASSERT_TRUE(net.ask("n2")) << "others are not affected";
  uint64_t received = 0, dropped = 0, later = 0;
  for (uint64_t number = 0; number <= sent;) {
    auto got = net.beside([&] { return slow->next_event(Duration::milliseconds(200)); });
    if (got) {
      ++received;
      dropped += got->dropped();
      number = got->number();
    } else {  // it took all that was kept: the next one says how many are missing
      ASSERT_EQ(got.error().code, ErrorCode::timeout) << got.error().text() << " after " << received;
      event.mutable_event()->set_number(sent + ++later);
      server.api->send(server.clients[0], event);
    }
  }
  EXPECT_GT(dropped, 0u);
  EXPECT_EQ(received + dropped, sent + 1);
}

// Nobody, with a certificate or without, can use up what the members need.
TEST(Api, AFloodKeepsNoPeerOut) {
  Elsewhere net;
  std::vector<client::Client> many;
  Result<client::Client> one = net.ask("n2");
  for (; one && many.size() < 100; one = net.ask("n2")) many.push_back(std::move(*one));
  ASSERT_FALSE(one);
  EXPECT_EQ(one.error().code, ErrorCode::busy) << one.error().text();
  EXPECT_LE(many.size(), 16u);
  asio::ip::tcp::endpoint target(asio::ip::make_address("127.0.0.1"), net.config.peers[0].port);
  std::vector<asio::ip::tcp::socket> silent;
  for (int i = 0; i < 50; ++i) {
    silent.emplace_back(net.io);
    silent.back().connect(target);
  }
  net.start(net.n1);
  net.connect_all();
  ASSERT_SOON(net, net.servers[0].node->transport->connected(NodeId{1}));
  // Room comes back when they go.
  many.clear();
  ASSERT_SOON(net, net.servers[0].closed >= 16);
  EXPECT_TRUE(net.ask("n2"));
}

TEST(Api, WithoutAHandlerNobodyIsServed) {
  Elsewhere net;
  net.servers[0].node->transport->set_api(nullptr);
  auto client = net.ask("n2");
  ASSERT_FALSE(client);
  EXPECT_NE(client.error().message.find("not accepting API requests"), std::string::npos)
      << client.error().text();
}

}  // namespace
}  // namespace holdfast::testing
