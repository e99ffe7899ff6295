#include "check/node/heartbeat_gaps.h"

#include <gtest/gtest.h>

namespace holdfast {
namespace {

class HeartbeatGapsTest : public testing::Test {
 protected:
  void hear_after(int64_t ms, uint64_t node = 2, uint64_t incarnation = 1, bool are_members = true) {
    now_ = now_ + Duration::milliseconds(ms);
    gaps_.on_heartbeat(NodeId{node}, Incarnation{incarnation}, are_members, now_);
  }
  void hear_for_hours(int hours) {
    for (int i = 0; i < hours * 3600; ++i) hear_after(1000);
  }
  int64_t longest_ms() const { return gaps_.longest().value_or(HeartbeatGaps::Gap{}).length.ms(); }

  HeartbeatGaps gaps_;
  Instant now_{1};
};

TEST_F(HeartbeatGapsTest, EachSenderHasItsOwnGapsButTimeCountsOnce) {
  hear_after(0, 2);
  hear_after(0, 3);
  EXPECT_FALSE(gaps_.longest());
  for (int i = 0; i < 3; ++i) hear_after(100, 2);
  hear_after(0, 3);
  EXPECT_EQ(longest_ms(), 300);
  EXPECT_EQ(gaps_.longest().value_or(HeartbeatGaps::Gap{}).from, NodeId{3});
  EXPECT_EQ(gaps_.observed().ms(), 300);
}

TEST_F(HeartbeatGapsTest, TheSilenceOfAFailedNodeDoesNotCount) {
  hear_after(0);
  hear_after(100);
  hear_after(5000, 2, 2);         // restarted
  hear_after(5000, 2, 2, false);  // removed from the view
  hear_after(5000, 2, 2);
  EXPECT_EQ(longest_ms(), 100);
  EXPECT_EQ(gaps_.observed().ms(), 100);
}

TEST_F(HeartbeatGapsTest, AGapIsForgottenAfterAWeek) {
  hear_after(0);
  hear_after(3000);
  hear_for_hours(24);
  hear_after(2000);
  hear_for_hours(6 * 24);
  EXPECT_EQ(longest_ms(), 3000);
  hear_for_hours(1);
  EXPECT_EQ(longest_ms(), 2000);
  hear_for_hours(24);
  EXPECT_EQ(longest_ms(), 1000);
}

}  // namespace
}  // namespace holdfast
