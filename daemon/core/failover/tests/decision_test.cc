#include "core/failover/scheduler/decision.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/failover/placement/admission.h"
#include "model/state/group_state.h"

namespace holdfast::core {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using Items = std::vector<std::string>;

// Three nodes. Every decision starts from the database alone, like that of a new quorum owner.
class Decisions : public ::testing::Test {
 protected:
  Decisions() {
    for (uint64_t id = 1; id <= 3; ++id)
      commit(Edit().set(node_path(NodeId{id}), node::Name, "n" + std::to_string(id)));
    commit(Edit().set("cluster", cluster::FunctionalLevel, 5));
    add("g");
  }

  void commit(const Edit& edit) {
    ASSERT_TRUE(tree.check(edit.done()));
    tree.apply(edit.done(), Sequence{++sequence});
  }
  void add(const std::string& name) {
    commit(Edit()
               .set(group_path(name), group::Owner, 1)
               .set(group_path(name), group::Generation, 1)
               .set(group_path(name), group::PersistentState, true));
    add_resource(name, name);
  }
  void add_resource(const std::string& name, const std::string& group) {
    commit(Edit()
               .set(resource_path(name), resource::Group, group)
               .set(resource_path(name), resource::Type, "generic-program"));
    report(name, ResourceState::online);
  }
  void report(const std::string& name, ResourceState state) {
    const uint64_t generation =
        tree.get(group_path(tree.get(resource_path(name), resource::Group)), group::Generation);
    commit(Edit()
               .set(resource_path(name), resource::State, static_cast<uint64_t>(state))
               .set(resource_path(name), resource::StateGeneration, generation));
  }
  Situation now() const { return Situation({tree, members, wall_ms}); }
  uint64_t value(const NumberField& field) const { return tree.get("groups/g", field); }

  // The resource that `broken` names for the owner fails. Returns the number of moves until the scheduler
  // waits.
  int play_failures() {
    const uint64_t first = value(group::Generation);
    for (int turn = 0; turn < 100; ++turn) {
      const auto group = failover::read_group(tree, "g");
      if (group.moving()) {
        commit(Edit().set("groups/g", group::ReleasedGeneration, group.generation));
      } else {
        for (const auto& name : tree.resources_of("g"))
          report(name, name == broken(group.owner) ? ResourceState::failed : ResourceState::online);
        if (!group.failed) commit(Edit().set("groups/g", group::FailoverRequested, group.generation));
      }
      const Decision decision = decide(now(), "g");
      if (decision.edit.empty()) return static_cast<int>(value(group::Generation) - first);
      commit(decision.edit);
    }
    ADD_FAILURE() << "the scheduler does not come to rest";
    return -1;
  }
  void set_ready(uint64_t node, bool is_ready) {
    commit(Edit().set(node_path(NodeId{node}), node::Unreachable, is_ready ? Items() : Items{"g"}));
  }

  std::function<std::string(NodeId)> broken = [](NodeId) { return "g"; };
  Tree tree;
  uint64_t sequence = 0;
  NodeSet members{0b111};
  uint64_t wall_ms = 1'700'000'000'000;
};

TEST_F(Decisions, TimedRetriesDoubleUpToAnHour) {
  commit(Edit().set("groups/g", group::FailoverThreshold, 0));
  EXPECT_EQ(play_failures(), 0);
  for (const uint64_t minutes : {1, 2, 4, 8, 16, 32, 60, 60}) {
    wall_ms += minutes * 60'000 - 1;
    const Decision early = decide(now(), "g");
    EXPECT_TRUE(early.edit.empty()) << minutes;
    EXPECT_EQ(early.again_after, Duration::milliseconds(1));
    ++wall_ms;
    EXPECT_EQ(play_failures(), 0) << "a threshold that is set limits retries";
    EXPECT_EQ(value(group::FailedSince), wall_ms);
  }
}

TEST_F(Decisions, AWorkingServiceWaitsForTheReadinessOfANewMember) {
  add_resource("db", "g");
  members = NodeSet(0b001);
  EXPECT_EQ(play_failures(), 0);
  const auto after = [&](int seconds) {
    return decide(
        Situation({tree, NodeSet(0b011), wall_ms, {}, {}, {{NodeId{2}, Duration::seconds(seconds)}}}), "g");
  };
  EXPECT_TRUE(after(1).destinations.empty());
  EXPECT_EQ(after(1).again_after, Duration::seconds(9));
  EXPECT_EQ(after(10).destinations.at("g"), NodeId{2});
}

TEST_F(Decisions, AGroupWithoutStorageGoesToANodeThatLacksOnlyAProgram) {
  add_resource("disk", "g");
  commit(Edit()
             .set("resources/disk", resource::Type, "physical-disk")
             .set("nodes/1", node::Unreachable, Items{"disk"}));
  broken = [](NodeId node) { return node == NodeId{1} ? "disk" : "g"; };
  set_ready(2, false);
  commit(Edit().set("groups/g", group::FailoverCount, 2).set("groups/g", group::FailoverSince, wall_ms));
  members = NodeSet(0b011);
  EXPECT_EQ(play_failures(), 1);
  wall_ms += 3'600'000;
  EXPECT_EQ(play_failures(), 0);
}

TEST_F(Decisions, NoFailbackLeavesADependentWaiting) {
  add("app");
  add("log");
  commit(Edit()
             .set("groups/app", group::Requires, Items{"g"})
             .set("groups/app", group::Dependencies, Items{"log"}));
  EXPECT_TRUE(admit(now(), {MoveKind::failback, "g", NodeSet(0b001)}));
  report("log", ResourceState::offline);
  EXPECT_THAT(admit(now(), {MoveKind::failback, "g", NodeSet(0b001)}).text, HasSubstr("'app' would wait"));
}

TEST_F(Decisions, NeverBlocksEveryRetry) {
  commit(Edit().set("resources/g", resource::RetryPeriodOnFailure, infinite));
  members = NodeSet(0b001);
  EXPECT_EQ(play_failures(), 0);
  members = NodeSet(0b111);
  wall_ms += 86'400'000;
  EXPECT_TRUE(decide(now(), "g").edit.empty());
  EXPECT_THAT(decide(now(), "g").waits, Contains(HasSubstr("not retried")));
}

TEST_F(Decisions, FlappingPathsCauseOneMoveForEachNode) {
  EXPECT_EQ(play_failures(), 2);
  int moves = 0;
  for (int round = 0; round < 20; ++round)
    for (const bool is_ready : {false, true})
      for (uint64_t node = 1; node <= 3; ++node) {
        set_ready(node, is_ready);
        moves += play_failures();
      }
  EXPECT_GT(moves, 0);
  EXPECT_LE(moves, 3);
}

TEST_F(Decisions, AServiceThatWorksIsNotMovedInCircles) {
  add_resource("database", "g");
  EXPECT_EQ(play_failures(), 2);
  for (int hour = 0; hour < 48; ++hour) {
    wall_ms += 3'600'000;
    EXPECT_EQ(play_failures(), 0) << hour;
  }
  EXPECT_EQ(value(group::Retries), 48U);
}

TEST_F(Decisions, ResourcesThatAreBrokenOnDifferentNodesComeToRest) {
  add_resource("database", "g");
  for (uint64_t pattern = 0; pattern < 8; ++pattern) {
    broken = [=](NodeId node) { return (pattern >> (node.value - 1) & 1) != 0 ? "g" : "database"; };
    int moves = 0;
    for (int hour = 0; hour < 24; ++hour) {
      wall_ms += 3'600'000;
      moves += play_failures();
    }
    EXPECT_LE(moves, 5) << pattern;
  }
}

TEST_F(Decisions, AFollowerDoesNotUndoTheFailoverOfItsLeader) {
  members = NodeSet(0b011);
  add("follower");
  commit(Edit().set("groups/follower", group::SameNodeAs, "g").set("groups/follower", group::HasRun, true));
  EXPECT_TRUE(admit(now(), {MoveKind::failure, "follower", NodeSet(0b001)}));
  report("g", ResourceState::failed);
  commit(Edit().set("groups/g", group::FailoverRequested, 1));
  commit(decide(now(), "g").edit);
  for (const char* name : {"groups/g", "groups/follower"})
    commit(Edit().set(name, group::Owner, 2).unset(name, group::MoveTo));
  for (const MoveKind kind : {MoveKind::failure, MoveKind::retry})
    EXPECT_FALSE(admit(now(), {kind, "follower", NodeSet(0b010)}));
}

TEST_F(Decisions, AFailedGroupThatRunsNothingLeavesRoomForItsClass) {
  members = NodeSet(0b001);
  add("other");
  commit(Edit().set("cluster", cluster::ClusterEnforcedAntiAffinity, 1).set("groups/other", group::Owner, 2));
  for (const char* name : {"groups/g", "groups/other"})
    commit(Edit().set(name, group::AntiAffinityClassNames, Items{"x"}));
  EXPECT_FALSE(admit(now(), {MoveKind::takeover, "other"}));
  play_failures();
  EXPECT_TRUE(admit(now(), {MoveKind::takeover, "other"}));
}

TEST_F(Decisions, ANewFailureInAFailedGroupGetsItsOwnFailover) {
  add_resource("database", "g");
  commit(Edit().set("resources/g", resource::RetryPeriodOnFailure, infinite));
  play_failures();
  report("database", ResourceState::failed);
  commit(Edit().set("groups/g", group::FailoverRequested, value(group::Generation)));
  EXPECT_FALSE(decide(now(), "g").destinations.empty());
}

TEST_F(Decisions, DeletingTheFailedResourceEndsTheFailure) {
  add_resource("database", "g");
  play_failures();
  commit(Edit().remove("resources/g"));
  commit(decide(now(), "g").edit);
  EXPECT_FALSE(tree.get("groups/g", group::Failed));
}

TEST_F(Decisions, OnlyTheFailedResourceSetsThePause) {
  add_resource("database", "g");
  commit(Edit().set("resources/database", resource::RetryPeriodOnFailure, 1000));
  play_failures();
  EXPECT_EQ(decide(now(), "g").again_after, Duration::seconds(60));
}

TEST_F(Decisions, AnOptionalHelperDoesNotPreventRetries) {
  add_resource("helper", "g");
  commit(Edit()
             .set("resources/helper", resource::RestartAction, 1)
             .set("resources/helper", resource::RetryPeriodOnFailure, infinite));
  commit(Edit().set("groups/g", group::FailoverThreshold, 0).set("groups/g", group::FailoverRequested, 1));
  for (const char* name : {"g", "helper"}) report(name, ResourceState::failed);
  commit(decide(now(), "g").edit);
  EXPECT_EQ(decide(now(), "g").again_after, Duration::seconds(60));
}

TEST_F(Decisions, NeverHoldsForTheFailureThatAnEarlierReleaseRecorded) {
  add_resource("other", "g");
  report("g", ResourceState::failed);
  commit(Edit()
             .set("resources/g", resource::RetryPeriodOnFailure, infinite)
             .set("groups/g", group::Failed, true)
             .set("groups/g", group::FailedSince, 1));
  EXPECT_THAT(decide(now(), "g").waits, Contains(HasSubstr("not retried")));
}

TEST_F(Decisions, RetriesDoNotRestartAHealthyFollowerAgainAndAgain) {
  add("follower");
  commit(Edit().set("groups/follower", group::SameNodeAs, "g"));
  EXPECT_EQ(play_failures(), 2);
  wall_ms += 60'000;
  EXPECT_EQ(play_failures(), 0);
}

TEST_F(Decisions, AFollowerInMaintenanceBlocksOnlyPlannedMoves) {
  add("follower");
  commit(
      Edit().set("groups/follower", group::SameNodeAs, "g").set("groups/follower", group::Maintenance, true));
  const NodeSet owner = NodeSet::of(NodeId{1});
  for (const MoveKind kind : {MoveKind::drain, MoveKind::command, MoveKind::failback, MoveKind::separation})
    EXPECT_THAT(admit(now(), {kind, "g", owner}).text, HasSubstr("is in maintenance"));
  EXPECT_TRUE(admit(now(), {MoveKind::failure, "g", owner}));
  commit(Edit().set("nodes/1", node::Stopping, true));
  EXPECT_TRUE(admit(now(), {MoveKind::drain, "g", owner}));
}

TEST_F(Decisions, AFollowerMovesItsLeaderOnlyAfterItHasRun) {
  add("follower");
  commit(Edit().set("groups/follower", group::SameNodeAs, "g").set("groups/g", group::FailoverThreshold, 0));
  const Move move{MoveKind::failure, "follower", NodeSet::of(NodeId{1})};
  EXPECT_THAT(admit(now(), move).text, HasSubstr("has never been online"));
  commit(Edit().set("groups/follower", group::HasRun, true));
  EXPECT_TRUE(admit(now(), move).moves_leader) << "the threshold of the leader does not matter";
}

}  // namespace
}  // namespace holdfast::core
