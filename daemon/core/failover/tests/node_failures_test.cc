// Tests which failures count against a node, and when an outage ends, on the fake cluster.
#include "core/failover/placement/node_failures.h"

#include <gtest/gtest.h>

#include "core/failover/tests/fake_cluster.h"
#include "model/properties/fields.h"
#include "proto/published.h"

namespace holdfast::core {
namespace {

struct NodeFailures : ::testing::Test {
  void SetUp() override {
    c.behaviours["fs1"].measures_space = true;
    for (int id = 1; id <= 2; ++id) c.start(id);
    c.run(Duration::milliseconds(100));
    set_level(level_of_node_failures);
    testing::make_groups(c, 1);
    ASSERT_TRUE(runs_within(soon)) << c.text();
    c.run(Duration::seconds(30));
    first = c.owner("g1");
    other = NodeId{3 - first.value};
  }
  void TearDown() override { EXPECT_EQ(c.failure, "") << c.text(); }
  void set_level(uint64_t level) {
    c.command(std::move(Edit().set("cluster", cluster::FunctionalLevel, level)));
  }
  bool runs_within(Duration limit) {
    return c.run_until([&] { return c.online("g1"); }, limit);
  }
  void crash(const char* resource = "app1") {
    c.fail(resource);
    c.run(soon);
  }
  uint64_t wall_ms() const { return c.nodes.at(1).wall_time_ms(); }
  NodeSet failed_on() const { return nodes_with_failures(c.tip(), "g1", wall_ms()); }
  OutagePhase phase() const { return present_outage(c.tip(), "g1").phase; }
  void lose_disk_everywhere() {
    c.behaviours["disk1"].online_fails = true;
    c.behaviours["disk1"].online_error = ErrorCode::not_found;
    for (int id = 1; id <= 2; ++id) c.kill(id);
    c.run(soon);
    for (int id = 1; id <= 2; ++id) c.start(id);
  }

  testing::FakeCluster c{2, 1};
  NodeId first, other;
};

TEST_F(NodeFailures, FailureCountsUntilTheGroupHasRunThere) {
  crash();
  EXPECT_EQ(failed_on(), NodeSet::of(first));
  EXPECT_EQ(phase(), OutagePhase::first_failure);
  c.run(Duration::seconds(10));
  EXPECT_EQ(c.tip().find_value("groups/g1", group::NodeFailures), nullptr);
}

TEST_F(NodeFailures, MoveKeepsTheFailureUntilThePeriodEnds) {
  c.behaviours["fs1"].measures_space = false;  // The failure is not counted yet when the move begins.
  c.fail("app1");
  c.run(Duration::milliseconds(100));
  c.command(std::move(Edit().set("groups/g1", group::MoveTo, other.value)));
  c.run(Duration::seconds(30));
  EXPECT_EQ(c.owner("g1"), other);
  EXPECT_EQ(failed_on(), NodeSet::of(first));
  EXPECT_EQ(phase(), OutagePhase::none);
  EXPECT_TRUE(nodes_with_failures(c.tip(), "g1", wall_ms() + 86'400'000).empty());
}

TEST_F(NodeFailures, ResourcesThatFailTogetherAreOneFailure) {
  c.fail("app1");
  crash("ip1");
  EXPECT_EQ(phase(), OutagePhase::first_failure);
}

TEST_F(NodeFailures, OutageLastsAcrossAFailover) {
  c.behaviours["app1"].online_fails_on = {first.value};
  c.fail("app1");
  ASSERT_TRUE(c.run_until([&] { return c.owner("g1") == other && c.online("g1"); }, Duration::seconds(9)));
  EXPECT_EQ(phase(), OutagePhase::down);
  c.run(Duration::seconds(12));
  EXPECT_EQ(phase(), OutagePhase::none);
  EXPECT_EQ(failed_on(), NodeSet::of(first));
}

TEST_F(NodeFailures, StoppingTheGroupEndsOnlyTheOutage) {
  crash();
  crash();
  EXPECT_EQ(phase(), OutagePhase::down);
  c.command(std::move(Edit().set("groups/g1", group::PersistentState, uint64_t{0})));
  c.run(Duration::seconds(30));
  EXPECT_EQ(phase(), OutagePhase::none);
  EXPECT_EQ(failed_on(), NodeSet::of(first));
}

TEST_F(NodeFailures, FullDiskCountsAgainstNoNode) {
  c.behaviours["fs1"].is_full = true;
  crash();
  EXPECT_EQ(phase(), OutagePhase::down);
  EXPECT_TRUE(failed_on().empty());
}

TEST_F(NodeFailures, MaintenanceCountsAgainstNoNode) {
  c.command(std::move(Edit().set("groups/g1", group::Maintenance, uint64_t{1})));
  c.run(soon);
  crash();
  EXPECT_EQ(c.tip().find_value("groups/g1", group::NodeFailures), nullptr);
}

TEST_F(NodeFailures, UpgradeCopiesTheHistory) {
  set_level(level_of_node_failures - 1);
  c.behaviours["app1"].online_fails_on = {first.value};
  crash();
  c.run(soon);
  EXPECT_EQ(c.tip().find_value("groups/g1", group::NodeFailures), nullptr);
  EXPECT_EQ(failed_on(), NodeSet::of(first));
  Edit edit;
  seed_node_failures(c.tip(), wall_ms(), &edit);
  c.command(std::move(edit.set("cluster", cluster::FunctionalLevel, level_of_node_failures)));
  c.run(soon);
  EXPECT_EQ(failed_on(), NodeSet::of(first));
}

TEST_F(NodeFailures, NothingRestartsOnASilentDisk) {
  c.publish("disk1", {{std::string(published_name::unreachable), "1"}});
  c.run(soon);
  crash();
  c.run(Duration::seconds(20));
  EXPECT_EQ(resource_state(c.tip(), "app1"), ResourceState::online_pending);
  c.publish("disk1", {{"Device", "/dev/disk1"}});
  EXPECT_TRUE(runs_within(soon)) << c.text();
}

TEST_F(NodeFailures, LateArrayUsesNoFailover) {
  lose_disk_everywhere();
  c.run(Duration::seconds(10));
  for (const NodeId node : {first, other})
    c.command(std::move(Edit().set(node_path(node), node::Unreachable, std::vector<std::string>{"disk1"})));
  c.run(Duration::seconds(600));
  EXPECT_EQ(c.tip().get("groups/g1", group::FailoverCount), 0U);
  EXPECT_TRUE(failed_on().empty());
  c.behaviours["disk1"].online_fails = false;
  EXPECT_TRUE(runs_within(Duration::seconds(10))) << c.text();
}

TEST_F(NodeFailures, DiskThatAnotherNodeReachesFailsOver) {
  lose_disk_everywhere();
  c.run(Duration::seconds(25));
  EXPECT_NE(c.tip().get("groups/g1", group::FailoverCount), 0U);
}

TEST_F(NodeFailures, DiskThatWasNeverOnlineFailsPromptly) {
  c.command(std::move(Edit().unset("resources/disk1", resource::OnlineMs)));
  c.run(soon);
  lose_disk_everywhere();
  c.run(Duration::seconds(10));
  EXPECT_TRUE(c.tip().get("groups/g1", group::Failed)) << c.text();
}

}  // namespace
}  // namespace holdfast::core
