// Tests when a move has held, for a move without ReturnTo unless a test sets it.
#include "core/waits/hold.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/commands/tests/test_cluster.h"

namespace holdfast::core {
namespace {

using ::testing::HasSubstr;
using Kind = WaitResult::Kind;

Instant at(int64_t seconds) {
  return Instant{1} + Duration::seconds(seconds);
}

// The group "web" has moved from n1 to n3, and is online there. The wait ends after 30 s.
struct MoveHold : ::testing::Test {
  MoveHold() {
    Edit edit;
    edit.set("groups/web", "Owner", uint64_t{3}).set("groups/web", "Generation", uint64_t{5});
    for (const char* name : {"resources/disk", "resources/fs", "resources/ip"})
      edit.set(name, "StateGeneration", uint64_t{5});
    testing_cluster::apply(tree, edit.done());
  }
  void set(const char* key, const char* name, uint64_t value) {
    testing_cluster::apply(tree, Edit().set(key, name, value).done());
  }
  WaitResult result_at(int64_t seconds) {
    return hold.refine(tree, NodeSet(7), wait, judge(tree, NodeSet(7), wait), at(seconds));
  }

  Tree tree = testing_cluster::small_cluster();
  Wait wait{Wait::Kind::group_owner, "web", NodeId{3}};
  Hold hold{tree, wait, at(30)};
};

TEST_F(MoveHold, LastsTenSecondsFromTheFirstOnline) {
  EXPECT_EQ(result_at(1).kind, Kind::pending);
  EXPECT_EQ(hold.take_progress(), "group 'web' is Online on n3; waiting until the group has run for 10 s");
  EXPECT_EQ(hold.next_check(), at(11));
  EXPECT_EQ(result_at(10).kind, Kind::pending);
  EXPECT_EQ(hold.take_progress(), "");
  EXPECT_EQ(result_at(11).kind, Kind::reached);
}

TEST_F(MoveHold, WaitsBrieflyUntilTheGroupCannotGoBack) {
  set("groups/web", "ReturnTo", 1);
  set("groups/web", "ReturnGeneration", 5);
  EXPECT_EQ(result_at(0).kind, Kind::pending);
  EXPECT_EQ(result_at(11).kind, Kind::pending);
  EXPECT_EQ(result_at(12).kind, Kind::reached);
}

TEST_F(MoveHold, BeginsAgainAfterARestart) {
  EXPECT_EQ(result_at(0).kind, Kind::pending);
  set("resources/ip", "Restarts", 1);
  EXPECT_EQ(result_at(9).kind, Kind::pending);
  EXPECT_EQ(result_at(18).kind, Kind::pending);
  EXPECT_EQ(result_at(19).kind, Kind::reached);
}

TEST_F(MoveHold, SucceedsAtTheLimitIfTheGroupIsOnline) {
  EXPECT_EQ(result_at(25).kind, Kind::pending);
  EXPECT_EQ(result_at(30).kind, Kind::reached);
  std::string remark;
  hold.add_remarks(&remark);
  EXPECT_THAT(remark, HasSubstr("The wait ended"));
}

TEST_F(MoveHold, FailsAtTheLimitInACrashLoop) {
  for (uint64_t restarts = 0; restarts < 6; ++restarts) {
    set("resources/ip", "Restarts", restarts);
    EXPECT_EQ(result_at(static_cast<int64_t>(restarts) * 5).kind, Kind::pending);
  }
  const WaitResult result = result_at(30);
  EXPECT_EQ(result.kind, Kind::failed);
  EXPECT_THAT(result.why, HasSubstr("group 'web' is Online on n3"));
}

TEST_F(MoveHold, SaysWhereTheGroupHasFailed) {
  EXPECT_EQ(result_at(0).kind, Kind::pending);
  set("resources/ip", "State", 4);
  set("groups/web", "Failed", 1);
  const WaitResult result = result_at(2);
  EXPECT_EQ(result.kind, Kind::failed);
  EXPECT_THAT(result.why, HasSubstr("group 'web' is Failed on n3"));
}

TEST_F(MoveHold, CoversTheOtherGroupsOfTheCommand) {
  const Tree before = testing_cluster::small_cluster();
  wait = {.kind = Wait::Kind::group_owner, .object = "db", .node = NodeId{2}, .others = {"web"}};
  hold = Hold(before, wait, at(30));
  set("groups/db", "Owner", 2);
  EXPECT_EQ(result_at(0).kind, Kind::pending);
  EXPECT_EQ(result_at(10).kind, Kind::reached);
}

TEST_F(MoveHold, IsSkippedIfNoRunningGroupMoves) {
  hold = Hold(tree, wait, at(30));
  EXPECT_EQ(result_at(0).kind, Kind::reached) << "the group is already there";
  wait = {Wait::Kind::group_owner, "db", NodeId{2}};
  hold = Hold(tree, wait, at(30));
  set("groups/db", "Owner", 2);
  EXPECT_EQ(result_at(0).kind, Kind::reached) << "the group is offline";
}

}  // namespace
}  // namespace holdfast::core
