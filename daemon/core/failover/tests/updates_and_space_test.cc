// Tests how the executor and the scheduler follow package updates and full disks, on the fake cluster.
#include <gtest/gtest.h>

#include "core/failover/tests/fake_cluster.h"
#include "model/properties/fields.h"
#include "proto/published.h"

namespace holdfast::core {
namespace {

struct UpdatesAndSpace : ::testing::Test {
  void SetUp() override {
    c.behaviours["fs1"].measures_space = true;
    for (int id = 1; id <= 2; ++id) c.start(id);
    c.run(Duration::milliseconds(100));
    testing::make_groups(c, 1);
    ASSERT_TRUE(runs_within(soon)) << c.text();
    first = c.owner("g1");
    other = NodeId{3 - first.value};
  }
  bool runs_within(Duration limit) {
    return c.run_until([&] { return c.online("g1"); }, limit);
  }
  size_t starts() const {
    return static_cast<size_t>(
        std::ranges::count_if(c.log, [](const std::string& line) { return line.ends_with(" ONLINE app1"); }));
  }
  std::string published(std::string_view name) const {
    return published_value(c.tip().get("resources/app1", resource::Published), name);
  }
  void stop_for_update(const char* phase) {
    c.publish("app1", {{published_name::update, phase}, {published_name::waiting, "waiting for the update"}});
    c.run(soon);
  }
  void expect_no_failure() const {
    EXPECT_EQ(c.tip().get("resources/app1", resource::Restarts), 0U);
    EXPECT_EQ(c.tip().get("groups/g1", group::FailoverCount), 0U);
    EXPECT_EQ(c.failure, "") << c.text();
  }

  testing::FakeCluster c{2, 1};
  NodeId first, other;
};

TEST_F(UpdatesAndSpace, StoppedServiceIsPendingUntilItsRestart) {
  stop_for_update(update_phase::waiting);
  c.run(Duration::seconds(600));
  EXPECT_EQ(resource_state(c.tip(), "app1"), ResourceState::online_pending);
  EXPECT_EQ(c.tip().get("resources/app1", resource::Message), "waiting for the update");
  EXPECT_EQ(starts(), 1U);
  stop_for_update(update_phase::restart);
  EXPECT_TRUE(c.online("g1")) << c.text();
  EXPECT_EQ(starts(), 2U);
  EXPECT_EQ(c.owner("g1"), first);
  expect_no_failure();
}

TEST_F(UpdatesAndSpace, DependentStopsDuringTheWait) {
  c.command(std::move(Edit()
                          .set("resources/web", "Group", std::string("g1"))
                          .set("resources/web", "Type", std::string("generic-program"))
                          .set("resources/web", "Dependencies", std::vector<std::string>{"app1"})));
  c.run(soon);
  stop_for_update(update_phase::waiting);
  EXPECT_EQ(resource_state(c.tip(), "web"), ResourceState::offline);
  stop_for_update(update_phase::restart);
  EXPECT_EQ(resource_state(c.tip(), "web"), ResourceState::online);
  expect_no_failure();
}

TEST_F(UpdatesAndSpace, OverdueUpdateMovesOnlyToReadyNode) {
  c.command(std::move(Edit().set(node_path(other), node::Unreachable, std::vector<std::string>{"app1"})));
  stop_for_update(update_phase::overdue);
  EXPECT_EQ(c.owner("g1"), first);
  c.command(std::move(Edit().unset(node_path(other), node::Unreachable)));
  EXPECT_TRUE(runs_within(soon)) << c.text();
  EXPECT_EQ(c.owner("g1"), other);
  expect_no_failure();
}

TEST_F(UpdatesAndSpace, OverdueUpdateObeysThresholdOfZero) {
  c.command(std::move(Edit().set("groups/g1", group::FailoverThreshold, uint64_t{0})));
  stop_for_update(update_phase::overdue);
  EXPECT_EQ(c.owner("g1"), first);
}

// The file system has not reported that it is full, and no restart is allowed.
TEST_F(UpdatesAndSpace, FullDiskKeepsGroupOnItsNode) {
  c.command(std::move(Edit().set("resources/app1", resource::RestartThreshold, uint64_t{0})));
  c.run(soon);
  c.behaviours["fs1"].is_full = c.behaviours["app1"].online_fails = true;
  c.fail("app1");
  c.run(Duration::seconds(3600));
  EXPECT_EQ(c.owner("g1"), first);
  EXPECT_EQ(published(published_name::full_disk), "fs1");
  EXPECT_GT(starts(), 50U);
  EXPECT_LT(starts(), 75U);
  c.behaviours["fs1"].is_full = c.behaviours["app1"].online_fails = false;
  EXPECT_TRUE(runs_within(soon)) << c.text();
  EXPECT_EQ(c.owner("g1"), first);
  expect_no_failure();
}

TEST_F(UpdatesAndSpace, FailureMovesGroupOnceSpaceIsFree) {
  c.behaviours["fs1"].is_full = true;
  c.behaviours["app1"].online_fails_on = {first.value};
  c.fail("app1");
  c.run(Duration::seconds(100));
  c.behaviours["fs1"].is_full = false;
  EXPECT_TRUE(runs_within(Duration::seconds(10))) << c.text();
  EXPECT_EQ(c.owner("g1"), other);
}

TEST_F(UpdatesAndSpace, SilentFileSystemDelaysRestartOnlyBriefly) {
  c.behaviours["fs1"].measures_space = false;
  c.fail("app1");
  c.run(Duration::seconds(1));
  EXPECT_TRUE(runs_within(soon)) << c.text();
  EXPECT_EQ(c.tip().get("resources/app1", resource::Restarts), 1U);
}

TEST_F(UpdatesAndSpace, MeasurementsCauseNoUpdates) {
  c.run(Duration::seconds(60));
  const size_t before = c.updates;
  c.publish("fs1", {{published_name::space, "1000 1 100 1 0"}});
  c.run(soon);
  EXPECT_EQ(c.updates, before);
  EXPECT_EQ(c.nodes.at(static_cast<int>(first.value)).manager->measured_space().at(0).second.free_bytes, 1U);
}

}  // namespace
}  // namespace holdfast::core
