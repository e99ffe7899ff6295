#include "resources/md-mirror/running.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace holdfast::mirror {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

Running healthy_mirror() {
  return {.members = {{.identity = "a", .slot = 0, .in_sync = true, .is_reserved = true},
                      {.identity = "b", .slot = 1, .in_sync = true, .is_reserved = true}},
          .may_guarantee = true,
          .watched = {"a", "b"},
          .record = {.synced = {"a", "b"}, .current = {"a", "b"}},
          .is_committed = true};
}

// Follows the plan, except for its actions on the array.
Plan step(Running* now, bool commits = true) {
  Plan plan = plan_running(*now).value();
  now->record = plan.record;
  now->watched = plan.watch;
  now->is_committed = commits;
  return plan;
}

TEST(RunningMirror, AHalfIsWatchedAndStaysInTheArrayUntilTheCommit) {
  Running now = healthy_mirror();
  now.members[0].errors.reads = 1;
  for (const bool commits : {false, true}) {
    const Plan plan = step(&now, commits);
    EXPECT_THAT(plan.record.current, ElementsAre("b"));
    EXPECT_THAT(plan.watch, ElementsAre("a", "b"));
    EXPECT_EQ(plan.removed, "");
  }
  const Plan plan = step(&now);
  EXPECT_THAT(plan.watch, ElementsAre("b"));
  EXPECT_EQ(plan.removed, "a");
  EXPECT_THAT(plan.record.synced, ElementsAre("a", "b"));
}

TEST(RunningMirror, AHalfIsWatchedBeforeItBecomesCurrent) {
  Running now = healthy_mirror();
  now.record.current = {"a"};
  now.watched = {"a"};
  now.is_resyncing = true;
  EXPECT_THAT(step(&now).watch, ElementsAre("a"));
  now.is_resyncing = false;
  EXPECT_THAT(step(&now).record.current, ElementsAre("a"));
  EXPECT_THAT(step(&now).record.current, ElementsAre("a", "b"));
}

TEST(RunningMirror, FailsWithItsLastCurrentHalf) {
  Running now = healthy_mirror();
  now.members[0].errors.writes = now.members[1].errors.flushes = 1;
  EXPECT_FALSE(plan_running(now));
  now = healthy_mirror();
  now.record.current = {"a"};
  now.members.erase(now.members.begin());
  EXPECT_FALSE(plan_running(now)) << "mdadm has left out the source of the resync";
}

TEST(RunningMirror, ReadErrorsOfTheLastHalfAreForgivenWhenItIsAlone) {
  Running now = healthy_mirror();
  now.record.current = {"a"};
  now.watched = {"a"};
  now.members[0].errors.reads = 1;
  now.members[1].in_sync = false;
  const Plan plan = step(&now);
  EXPECT_EQ(plan.removed, "b");
  EXPECT_EQ(plan.forgiven, "");
  now.members.pop_back();
  EXPECT_EQ(step(&now).forgiven, "a");
}

TEST(RunningMirror, AFailedFlushInvalidatesTheBitmap) {
  Running now = healthy_mirror();
  now.members[1].errors.flushes = 1;
  EXPECT_THAT(step(&now).record.synced, IsEmpty());
}

TEST(RunningMirror, TheGateOpensOnlyAfterTheWithdrawalIsCommitted) {
  Running now = healthy_mirror();
  now.may_guarantee = false;
  const Plan plan = step(&now);
  EXPECT_THAT(plan.record.current, IsEmpty());
  EXPECT_THAT(plan.watch, ElementsAre("a", "b"));
  EXPECT_THAT(step(&now).watch, IsEmpty());
}

TEST(Guarantee, NeedsAMajorityOfTheWitnessesOutsideAnArray) {
  EXPECT_TRUE(has_majority_outside({"a"}, {{"1", {"a"}}, {"2", {"b"}}, {"3", {"c"}}}));
  EXPECT_FALSE(has_majority_outside({"a"}, {{"1", {"a"}}, {"2", {"a"}}, {"3", {"c"}}}));
  EXPECT_FALSE(has_majority_outside({"a"}, {{"1", {"a"}}, {"2", {}}, {"3", {"c"}}}));
  EXPECT_FALSE(has_majority_outside({"a"}, {}));
}

}  // namespace
}  // namespace holdfast::mirror
