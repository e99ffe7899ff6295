#include "service/tickle/connection_exchange.h"

#include <gtest/gtest.h>
#include <sys/socket.h>

#include <deque>

#include "base/tests/random.h"

namespace holdfast {
namespace {

using netaddr::Address;
using netaddr::Connection;

const Address address_v4{AF_INET, {10, 0, 0, 1}}, address_v6{AF_INET6, {0xfd, 0, 0, 1}};

std::vector<Connection> connections_of(const Address& address, size_t count, uint16_t local_port = 80) {
  std::vector<Connection> out(count, {address, 0, local_port});
  for (size_t i = 0; i < count; ++i) out[i].client_port = static_cast<uint16_t>(i);
  return out;
}

class Exchange : public ::testing::Test {
 protected:
  static constexpr NodeId owner_id{1}, standby_id{2};

  void deliver_one(std::deque<std::string>* queue) {
    const std::string payload = queue->front();
    queue->pop_front();
    EXPECT_LT(payload.size(), connection_part_bytes + 64);
    EXPECT_TRUE(queue == &to_standby_ ? standby_.receive(owner_id, payload)
                                      : owner_.receive(standby_id, payload));
  }
  void deliver_all() {
    while (!to_standby_.empty() || !to_owner_.empty())
      deliver_one(to_standby_.empty() ? &to_owner_ : &to_standby_);
  }

  std::deque<std::string> to_standby_, to_owner_;
  ConnectionExchange owner_{
      [this](NodeId, std::string payload) { to_standby_.push_back(std::move(payload)); }};
  ConnectionExchange standby_{
      [this](NodeId, std::string payload) { to_owner_.push_back(std::move(payload)); }};
};

TEST_F(Exchange, SendsNothingWithoutAChange) {
  owner_.connected(standby_id);
  EXPECT_TRUE(to_standby_.empty());
  owner_.share({{address_v4, connections_of(address_v4, 3)}});
  deliver_all();
  owner_.share({{address_v4, connections_of(address_v4, 3)}});
  EXPECT_TRUE(to_standby_.empty());
}

TEST_F(Exchange, QueuesOnePartForAPeerThatDoesNotAnswer) {
  owner_.connected(standby_id);
  for (uint16_t port = 1; port <= 3; ++port)
    owner_.share({{address_v6, connections_of(address_v6, shared_connections_max, port)}});
  EXPECT_EQ(to_standby_.size(), 1u);
  deliver_all();
  EXPECT_TRUE(standby_.stored(address_v6) == connections_of(address_v6, shared_connections_max, 3));
}

TEST_F(Exchange, KeepsTheListOfAReleasedAddressButNotOfClosedConnections) {
  owner_.connected(standby_id);
  owner_.share({{address_v4, connections_of(address_v4, 2)}, {address_v6, connections_of(address_v6, 5)}});
  deliver_all();
  owner_.share({{address_v6, {}}});
  deliver_all();
  EXPECT_EQ(standby_.stored(address_v4), connections_of(address_v4, 2));
  EXPECT_EQ(standby_.stored_count(), 2u);
  EXPECT_EQ(owner_.stored_count(), 2u);
}

TEST_F(Exchange, DropsTheOldestListWhenFull) {
  for (uint8_t i = 0; i < 5; ++i)
    owner_.share({{{AF_INET, {i}}, connections_of(address_v4, shared_connections_max)}});
  EXPECT_EQ(owner_.stored_count(), stored_connections_max);
  EXPECT_TRUE(owner_.stored({AF_INET, {0}}).empty());
  EXPECT_FALSE(owner_.stored({AF_INET, {1}}).empty());
}

TEST_F(Exchange, RefusesTooManyConnections) {
  owner_.share({{address_v4, connections_of(address_v4, shared_connections_max + 1)}});
  owner_.connected(standby_id);
  Status received;
  for (; !to_standby_.empty(); to_standby_.pop_front()) {
    received = standby_.receive(owner_id, to_standby_.front());
    deliver_one(&to_owner_);
  }
  EXPECT_FALSE(received);
  EXPECT_EQ(standby_.stored_count(), 0u);
}

// The channel keeps its queue over a reconnect, which either side may notice alone.
TEST_F(Exchange, StoresOnlyWholeListsAndEndsWithTheNewest) {
  Random random(1);
  owner_.connected(standby_id);
  std::vector<std::vector<Connection>> shared{{}};
  for (int step = 0; step < 2000; ++step) {
    const uint64_t action = random.below(20);
    if (action == 0) {
      shared.push_back(
          connections_of(address_v6, 1 + random.below(1200), static_cast<uint16_t>(shared.size())));
      owner_.share({{address_v6, shared.back()}});
    } else if (action == 1) {
      owner_.disconnected(standby_id);
      owner_.connected(standby_id);
    } else if (action == 2) {
      standby_.disconnected(owner_id);
      standby_.connected(owner_id);
    } else if (auto* queue = action % 2 == 0 ? &to_standby_ : &to_owner_; !queue->empty()) {
      deliver_one(queue);
    }
    const auto stored = standby_.stored(address_v6);
    ASSERT_TRUE(stored.empty() || stored == shared.at(stored.front().local_port)) << step;
  }
  deliver_all();
  EXPECT_TRUE(standby_.stored(address_v6) == shared.back());
}

}  // namespace
}  // namespace holdfast
