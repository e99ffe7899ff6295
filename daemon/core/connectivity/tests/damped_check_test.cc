#include "core/connectivity/damped_check.h"
#include <gtest/gtest.h>
#include "model/properties/bounds.h"

namespace holdfast::core {
namespace {

class DampedCheckTest : public ::testing::Test {
 protected:
  void add(uint32_t severity, Duration pause = probe_interval) {
    now_ = now_ + pause;
    check_.add_result(severity == 0 ? DampedCheck::Findings() : DampedCheck::Findings{{severity, "fault"}},
                      now_);
  }
  // Returns the seconds from the first such result until the damped state follows.
  int64_t seconds_until(uint32_t severity) {
    add(severity);
    const Instant first = now_;
    while (check_.severity() != severity && now_ - first < Duration::seconds(3600)) add(severity);
    return (now_ - first).ms() / 1000;
  }

  DampedCheck check_;
  Instant now_{1};
};

TEST_F(DampedCheckTest, IgnoresShortLosses) {
  for (int i = 0; i < 100; ++i) {
    add(i % 4 == 3 ? 0 : 2);
    EXPECT_EQ(check_.severity(), 0U);
    EXPECT_TRUE(check_.is_worsening());
  }
}

TEST_F(DampedCheckTest, QuickResultsServeOnlyArbitration) {
  add(2, probe_timeout);
  EXPECT_EQ(check_.recent_severity(), 0U);
  for (int i = 0; i < 10; ++i) add(2, probe_timeout);
  EXPECT_EQ(check_.recent_severity(), 2U);
  EXPECT_EQ(check_.severity(), 0U);
}

TEST_F(DampedCheckTest, SlowCheckNeedsThreeResults) {
  for (const uint32_t expected : {0U, 0U, 2U}) {
    add(2, Duration::seconds(60));
    EXPECT_EQ(check_.severity(), expected);
  }
}

TEST_F(DampedCheckTest, RecoveryTimeDoublesAndIsForgotten) {
  for (const int64_t expected : {5, 10, 20, 40, 80, 160, 320, 320}) {
    EXPECT_EQ(seconds_until(2), 3);
    EXPECT_EQ(seconds_until(0), expected);
  }
  EXPECT_FALSE(check_.is_idle(now_));
  add(0, connectivity_flap_memory);
  EXPECT_TRUE(check_.is_idle(now_));
  EXPECT_EQ(seconds_until(2), 3);
  EXPECT_EQ(seconds_until(0), 5);
}

TEST_F(DampedCheckTest, OneSuccessStartsRecovery) {
  EXPECT_EQ(seconds_until(2), 3);
  add(0);
  for (const bool expected : {true, true, true, false}) {
    add(2);
    EXPECT_EQ(check_.is_recovering(), expected);
    EXPECT_EQ(check_.severity(), 2U);
  }
}

}  // namespace
}  // namespace holdfast::core
