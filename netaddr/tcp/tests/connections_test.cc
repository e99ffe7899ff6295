#include "netaddr/tcp/connections.h"

#include <gtest/gtest.h>
#include <sched.h>

#include <cstdlib>

#include "base/io/local_socket.h"
#include "netaddr/socket_address.h"

namespace holdfast::netaddr {
namespace {

class Connections : public ::testing::Test {
 protected:
  void SetUp() override {
    if (geteuid() != 0) GTEST_SKIP() << "needs root for a network namespace";
    ASSERT_EQ(unshare(CLONE_NEWNET), 0);
    ASSERT_EQ(
        system("ip link set lo up && ip addr add fd00::1 dev lo nodad && ip addr add fd00::2 dev lo nodad"),
        0);
  }
  static Address ip(const char* text) { return Address::parse(text).value(); }
  int bound(const char* address, uint16_t port) {
    const int fd = sockets_.emplace_back(socket(ip(address).family, SOCK_STREAM, 0)).get();
    const SocketAddress local(ip(address), port);
    EXPECT_EQ(bind(fd, local.get(), local.size()), 0) << address;
    return fd;
  }
  // Returns the client's socket.
  int connect_to(int listener, const char* from, uint16_t from_port, const char* to, uint16_t port) {
    EXPECT_EQ(listen(listener, 8), 0);
    const int fd = bound(from, from_port);
    const SocketAddress remote(ip(to), port);
    EXPECT_EQ(connect(fd, remote.get(), remote.size()), 0) << to;
    sockets_.emplace_back(accept(listener, nullptr, nullptr));
    return fd;
  }

  std::vector<Descriptor> sockets_;
};

TEST_F(Connections, AreListedForTheGivenAddressesOnly) {
  const int both = bound("::", 80);
  connect_to(bound("127.0.0.5", 81), "127.0.0.2", 1001, "127.0.0.5", 81);
  shutdown(connect_to(both, "127.0.0.3", 1002, "127.0.0.5", 80), SHUT_WR);
  connect_to(both, "fd00::2", 1003, "fd00::1", 80);
  connect_to(both, "127.0.0.2", 1004, "127.0.0.6", 80);
  connect_to(both, "127.0.0.5", 1005, "127.0.0.5", 80);  // both ends fail together
  ConnectionLists lists{{ip("127.0.0.5"), {}}, {ip("fd00::1"), {}}, {ip("127.0.0.7"), {}}};
  ConnectionLists limited = lists;
  ASSERT_EQ(list_connections(100, &lists).value(), 0u);
  EXPECT_EQ(lists,
            (ConnectionLists{{ip("127.0.0.5"), {{ip("127.0.0.2"), 1001, 81}, {ip("127.0.0.3"), 1002, 80}}},
                             {ip("fd00::1"), {{ip("fd00::2"), 1003, 80}}},
                             {ip("127.0.0.7"), {}}}));
  EXPECT_EQ(list_connections(1, &limited).value(), 2u);
}

TEST_F(Connections, ChangeTheCountersButTrafficDoesNot) {
  const std::string before = connection_counters().value();
  const int client = connect_to(bound("127.0.0.5", 80), "127.0.0.2", 1001, "127.0.0.5", 80);
  const std::string connected = connection_counters().value();
  EXPECT_NE(connected, before);
  ASSERT_EQ(write(client, "x", 1), 1);
  EXPECT_EQ(connection_counters().value(), connected);
}

}  // namespace
}  // namespace holdfast::netaddr
