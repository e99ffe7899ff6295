// Tests membership alone: nodes exchange heartbeats and arbitrate for one quorum LUN in virtual time.
#include "core/membership/membership.h"

#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "base/version.h"
#include "simulation/immediate_lun.h"

namespace holdfast::core {
namespace {

class Nodes;

struct Node : private QuorumEvents, private MembershipEvents {
  Node(Nodes& all, int id);
  void pass(Duration d);
  NodeSet members() const { return membership.view().set(); }
  RegroupCause last_cause() const { return causes.empty() ? RegroupCause::none : causes.back(); }
  bool in(NodeSet set) const { return membership.phase() == Phase::member && members() == set; }

  Nodes& all;
  const NodeId id;
  std::deque<LunOp> orders;
  LunQueue lane;
  QuorumManager quorum;
  Membership membership;
  std::vector<RegroupCause> causes;
  std::string left;  // The reason for leaving, if any.

 private:
  void on_arbitrated(const ArbitrationResult& result) override;
  void on_rekey_needed(const std::string&) override {}
  void on_superseded(const std::string& reason) override { on_must_leave(reason); }
  void on_head_read() override {}
  void on_device_replaced(const std::string&) override {}
  void send_heartbeat(NodeId to, const wire::Heartbeat& heartbeat) override;
  void on_regroup_begun(RegroupCause cause, const std::string&) override {
    causes.push_back(cause);
    membership.set_ready(false);
  }
  void on_view_installed(const View&, const View& now, NodeSet) override;
  void on_must_leave(const std::string& reason) override { left = reason; }
  bool connected(NodeId) const override { return true; }
  NodeSet configured() const override;
  uint32_t functional_level() const override { return functional_level_max; }
  std::string node_name(NodeId node) const override { return "n" + std::to_string(node.value); }
  void trace(const std::string&) override {}
};

class Nodes {
 public:
  explicit Nodes(int count) : lun(quorum_lun_bytes_min) {
    for (int id = 1; id <= count; ++id) everybody.add(NodeId{static_cast<uint64_t>(id)});
    disk::Superblock s = sim::formatted_superblock(lun.bytes());
    s.set_orderly_shutdown(true);
    s.set_configured_nodes(everybody.bits());
    lun.write_superblock(s);
    for (NodeId id : everybody) nodes.push_back(std::make_unique<Node>(*this, static_cast<int>(id.value)));
    for (auto& node : nodes) {
      node->quorum.start(now);
      node->membership.start(now);
    }
  }
  Node& operator[](int id) { return *nodes[static_cast<size_t>(id - 1)]; }

  void run(Duration d) {
    for (const Instant end = now + d; now < end;) {
      now = now + Duration::milliseconds(1);
      for (auto& heartbeat : std::exchange(sent, {}))
        if (hears(heartbeat.to, heartbeat.from) && !dead.contains(heartbeat.to))
          (*this)[static_cast<int>(heartbeat.to.value)].membership.on_heartbeat(
              heartbeat.from, Incarnation{heartbeat.from.value}, 0, heartbeat.message, now, now);
      for (auto& node : nodes)
        if (!dead.contains(node->id)) node->pass(Duration::milliseconds(1));
    }
  }
  bool hears(NodeId one, NodeId other) const { return side.contains(one) == side.contains(other); }
  // All members have the same view of exactly these nodes.
  ::testing::AssertionResult agree(NodeSet set) {
    for (NodeId id : set) {
      const Node& node = (*this)[static_cast<int>(id.value)];
      if (!node.in(set))
        return ::testing::AssertionFailure() << "n" << id.value << ": " << to_string(node.membership.phase())
                                             << ", " << node.membership.phase_reason();
    }
    return ::testing::AssertionSuccess();
  }

  struct Sent {
    NodeId from, to;
    wire::Heartbeat message;
  };
  sim::ImmediateLun lun;
  NodeSet everybody, dead;
  NodeSet side;  // cut off from the others
  bool lun_hangs = false;
  int datagrams = 0;
  std::vector<std::unique_ptr<Node>> nodes;
  std::vector<Sent> sent;
  std::map<uint64_t, std::string> views;  // by epoch
  Instant now{1'000'000'000};
};

Node::Node(Nodes& all, int number)
    : all(all),
      id{static_cast<uint64_t>(number)},
      lane([this](LunOp op) { orders.push_back(std::move(op)); }),
      quorum({.cluster_id = "c1", .tag = 7, .self = id, .incarnation = Incarnation{id.value}}, lane, *this),
      membership(id, Incarnation{id.value}, "n" + std::to_string(number), {}, quorum, *this) {
  lane.set_now(all.now);
  quorum.set_now(all.now);
}

void Node::pass(Duration) {
  lane.set_now(all.now);
  quorum.set_now(all.now);
  while (!orders.empty() && !all.lun_hangs) {
    const LunOp op = std::move(orders.front());
    orders.pop_front();
    lane.on_result(all.lun.execute(static_cast<int>(id.value), op), all.now);
  }
  lane.on_time(all.now);
  quorum.on_time(all.now);
  membership.on_time(all.now);
}

void Node::on_arbitrated(const ArbitrationResult& result) {
  membership.on_arbitrated(result, all.now);
}
void Node::send_heartbeat(NodeId to, const wire::Heartbeat& heartbeat) {
  all.sent.push_back({id, to, heartbeat});
  ++all.datagrams;
}
NodeSet Node::configured() const {
  return all.everybody;
}
void Node::on_view_installed(const View&, const View& now, NodeSet) {
  const auto [known, fresh] = all.views.emplace(now.epoch.value, now.text());
  EXPECT_EQ(known->second, now.text()) << "one view an epoch (I1)";
  membership.set_ready(true);
}

NodeSet set(std::initializer_list<uint64_t> ids) {
  NodeSet out;
  for (uint64_t id : ids) out.add(NodeId{id});
  return out;
}

const Duration second = Duration::seconds(1);

TEST(Membership, OneNodeFormsTheClusterAndTheOthersJoin) {
  Nodes nodes(3);
  nodes.run(second * 10);
  EXPECT_TRUE(nodes.agree(set({1, 2, 3})));
  EXPECT_TRUE(nodes[1].membership.is_owner()) << "the lowest id goes first";
}

TEST(Membership, WhoFallsSilentIsRemovedWithinTheTimeout) {
  Nodes nodes(3);
  nodes.run(second * 10);
  nodes.dead.add(NodeId{3});
  nodes.run(Timing{}.heartbeat_timeout + Duration::milliseconds(300));
  EXPECT_TRUE(nodes.agree(set({1, 2})));
  EXPECT_EQ(nodes[1].last_cause(), RegroupCause::heartbeat_timeout);
}

// Resources that are not disk-fenced start only after the lease of every removed node has expired.
TEST(Membership, OthersWaitForTheLeaseOfWhoWasRemoved) {
  Nodes nodes(3);
  nodes.run(second * 10);
  nodes.side = set({3});
  nodes.run(Timing{}.heartbeat_timeout + Duration::milliseconds(300));
  ASSERT_TRUE(nodes.agree(set({1, 2})));
  const Instant lease = nodes[3].membership.lease_until();
  for (int id : {1, 2}) EXPECT_GE(nodes[id].membership.guard_until(), lease);
}

TEST(Membership, OneOfTwoHalvesSurvives) {
  Nodes nodes(4);
  nodes.run(second * 10);
  nodes.side = set({3, 4});
  nodes.run(second * 4);
  const bool first{nodes.agree(set({1, 2}))}, other{nodes.agree(set({3, 4}))};
  EXPECT_NE(first, other);
  for (int id : first ? std::vector{3, 4} : std::vector{1, 2}) EXPECT_NE(nodes[id].left, "") << id;
}

TEST(Membership, AnOwnerThatDiesIsSucceeded) {
  Nodes nodes(3);
  nodes.run(second * 10);
  nodes.dead.add(NodeId{1});
  nodes.run(second * 3);
  EXPECT_TRUE(nodes.agree(set({2, 3})));
  EXPECT_TRUE(nodes[2].membership.is_owner());
}

TEST(Membership, WhoSaysThatItLeavesIsNotWaitedFor) {
  Nodes nodes(3);
  nodes.run(second * 10);
  nodes[3].membership.leave("it was asked to", nodes.now);
  nodes[3].membership.resources_ended(nodes.now);
  nodes.run(Duration::milliseconds(500));
  EXPECT_TRUE(nodes.agree(set({1, 2})));
  EXPECT_EQ(nodes[1].last_cause(), RegroupCause::node_going);
  EXPECT_LE(nodes[1].membership.guard_until(), nodes.now) << "it runs nothing any more";
}

TEST(Membership, TheQuorumMovesToAnotherMember) {
  Nodes nodes(3);
  nodes.run(second * 10);
  nodes[1].membership.move_quorum(NodeId{3}, nodes.now);
  nodes.run(second);
  EXPECT_TRUE(nodes.agree(set({1, 2, 3})));
  EXPECT_TRUE(nodes[3].membership.is_owner());
}

TEST(Membership, ARegroupThatWaitsForTheLunLeavesTheProcessorToOthers) {
  Nodes nodes(3);
  nodes.run(second * 10);
  nodes.lun_hangs = true;
  nodes[1].membership.move_quorum(NodeId{3}, nodes.now);
  nodes.run(second);
  nodes.datagrams = 0;
  nodes.run(second);
  ASSERT_EQ(nodes[2].membership.phase(), Phase::regroup);
  EXPECT_LE(nodes.datagrams, 3 * 2 * (second.ns / regroup_slow_tick.ns));
  nodes.lun_hangs = false;
  nodes.run(second);
  EXPECT_TRUE(nodes.agree(set({1, 2, 3})));
}

TEST(Membership, ADeathInARegroupThatWaitsIsAgreedUponQuickly) {
  Nodes nodes(4);
  nodes.run(second * 10);
  nodes.lun_hangs = true;
  nodes[1].membership.move_quorum(NodeId{3}, nodes.now);
  nodes.run(second);
  nodes.dead.add(NodeId{4});
  nodes.run(Timing{}.heartbeat_timeout + regroup_slow_tick + regroup_tick * 5);
  nodes.lun_hangs = false;
  nodes.run(regroup_tick * 5);
  EXPECT_TRUE(nodes.agree(set({1, 2, 3})));
}

}  // namespace
}  // namespace holdfast::core
