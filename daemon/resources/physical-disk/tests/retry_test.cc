#include "resources/physical-disk/retry.h"

#include <gtest/gtest.h>

namespace holdfast::disk {
namespace {

constexpr Duration second = Duration::seconds(1);
const KeepWaiting always = [] { return true; };

TEST(Patience, WithATargetThatWaitsForADeadMachine) {
  int attempts = 0;
  const auto taken = take_patiently(
      [&](Duration, bool* answered) -> Status {
        if (++attempts == 3) return {};
        if (attempts == 1) *answered = true;  // then its own reset keeps it from answering at all
        return fail(attempts == 1 ? ErrorCode::timeout : ErrorCode::unreachable, "it hangs");
      },
      second * 10, always);
  EXPECT_TRUE(taken);
  EXPECT_EQ(attempts, 3);
}

TEST(Patience, NotWithOneThatNeverAnswers) {
  int attempts = 0;
  const auto taken = take_patiently(
      [&](Duration, bool*) -> Status {
        ++attempts;
        return fail(ErrorCode::timeout, "it hangs");
      },
      second * 10, always);
  EXPECT_EQ(taken.error().code, ErrorCode::timeout);
  EXPECT_EQ(attempts, 1);
}

TEST(Patience, WithAControllerThatTakesOver) {
  int attempts = 0;
  const auto taken = take_patiently(
      [&](Duration, bool*) -> Status {
        return ++attempts == 3 ? Status{} : fail(ErrorCode::busy, "the LUN is not ready");
      },
      second * 10, always);
  EXPECT_TRUE(taken);
  EXPECT_EQ(attempts, 3);
}

TEST(Patience, NotWithAnotherOwner) {
  const auto taken = take_patiently(
      [&](Duration, bool* answered) -> Status {
        *answered = true;
        return fail(ErrorCode::conflict, "held by node 3");
      },
      second * 10, always);
  EXPECT_EQ(taken.error().code, ErrorCode::conflict);
}

TEST(Patience, HasAnEnd) {
  const auto hangs = [](Duration limit, bool* answered) -> Status {
    EXPECT_LE(limit.ms(), 500);
    *answered = true;
    return fail(ErrorCode::timeout, "it hangs");
  };
  EXPECT_EQ(take_patiently(hangs, second / 2, always).error().code, ErrorCode::timeout);
  EXPECT_EQ(take_patiently(hangs, second / 2, [] { return false; }).error().code, ErrorCode::cancelled);
}

}  // namespace
}  // namespace holdfast::disk
