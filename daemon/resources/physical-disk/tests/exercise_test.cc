// Two nodes run the fencing test on a real target (tgtd).
#include "resources/physical-disk/exercise.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <fstream>
#include <future>

#include "iscsi/tests/tgtd_target.h"

namespace holdfast::disk {
namespace {

constexpr uint16_t tag = 0x4846;
constexpr Duration limit = Duration::seconds(5);
constexpr auto type5 = scsi::ReservationType::write_exclusive_registrants_only;
constexpr NodeId n1{1}, n2{2};

class ExerciseTest : public ::testing::Test {
 protected:
  void SetUp() override {
    if (geteuid() != 0) GTEST_SKIP() << "needs root for tgtd";
    target_ = std::make_unique<scsi::TgtdTarget>();
    watcher_ = lun(9);
    ASSERT_TRUE(watcher_->open(limit));
  }
  std::unique_ptr<scsi::Lun> lun(uint64_t node) {
    auto attachment = *scsi::Attachment::parse(target_->url());
    attachment.initiator_name = "iqn.2026-11.example:node" + std::to_string(node);
    attachment.isid_qualifier = 903;
    return scsi::make_lun(attachment);
  }
  std::future<ExerciseSteps> begin(NodeId self, NodeId other, decltype(&hold_and_lose) part,
                                   Duration time_limit = Duration::seconds(15)) {
    return std::async(std::launch::async, [this, self, other, part, time_limit] {
      Luns luns;
      luns.push_back(lun(self.value));
      ExerciseOrder order;
      order.tag = tag;
      order.self = self;
      order.other = other;
      order.time_limit = time_limit;
      return part(luns, order);
    });
  }
  void expect_free() {
    EXPECT_FALSE(watcher_->read_reservation(limit)->held());
    EXPECT_TRUE(watcher_->read_keys(limit)->keys.empty());
  }
  std::unique_ptr<scsi::TgtdTarget> target_;
  std::unique_ptr<scsi::Lun> watcher_;
};

std::string failure(const ExerciseSteps& steps) {
  for (const auto& step : steps)
    if (!step.result) return step.name + ": " + step.result.error().text();
  return {};
}

TEST_F(ExerciseTest, ADiskChangesHandsUnderWritesAndIsFreeAfterwards) {
  for (int round = 0; round < 2; ++round) {
    auto first = begin(n1, n2, hold_and_lose), second = begin(n2, n1, take_from_other);
    const auto held = first.get(), taken = second.get();
    EXPECT_EQ(failure(held), "");
    EXPECT_EQ(failure(taken), "");
    EXPECT_EQ(held.size(), 6u);
    EXPECT_EQ(taken.size(), 7u);
    expect_free();
  }
  std::ifstream image(target_->file(), std::ios::binary);
  const std::string bytes((std::istreambuf_iterator<char>(image)), {});
  EXPECT_EQ(bytes.find_first_not_of('\0'), std::string::npos) << "nothing may have changed";
}

TEST_F(ExerciseTest, WhatWasCutOffIsClearedByTheNextOne) {
  const ReservationKey stale = exercise_key(tag, n2);
  auto dead = lun(2), other = lun(3);
  ASSERT_TRUE(dead->open(limit) && other->open(limit));
  ASSERT_TRUE(dead->register_ignore(stale, limit));
  ASSERT_TRUE(other->register_ignore(exercise_key(tag, NodeId{3}), limit));
  ASSERT_TRUE(dead->reserve(stale, type5, limit));
  dead->close();
  EXPECT_EQ(*why_not_free(*watcher_, tag, limit), "");
  auto first = begin(n1, n2, hold_and_lose), second = begin(n2, n1, take_from_other);
  EXPECT_EQ(failure(first.get()), "");
  EXPECT_EQ(failure(second.get()), "");
  expect_free();
}

TEST_F(ExerciseTest, OneWhoseOtherNodeNeverComesCleansUp) {
  const auto time_limit = Duration::seconds(2);
  EXPECT_NE(failure(begin(n1, n2, hold_and_lose, time_limit).get()).find("no other node took the disk"),
            std::string::npos);
  expect_free();
  EXPECT_NE(failure(begin(n2, n1, take_from_other, time_limit).get()).find("did not begin to write"),
            std::string::npos);
  expect_free();
}

// The old owner may have writes in flight, so the disk stays reserved until it confirms their end.
TEST_F(ExerciseTest, TheDiskStaysReservedWhenTheOldOwnerFallsSilent) {
  auto silent = lun(1);
  ASSERT_TRUE(silent->open(limit));
  const ReservationKey key = exercise_key(tag, n1);
  ASSERT_TRUE(silent->register_ignore(key, limit));
  ASSERT_TRUE(silent->reserve(key, type5, limit));
  auto second = begin(n2, n1, take_from_other, Duration::seconds(3));
  while (silent->register_key(key, key, limit)) usleep(20'000);  // until it is taken
  const std::string why = failure(second.get());
  EXPECT_NE(why.find("stays reserved"), std::string::npos) << why;
  EXPECT_EQ(watcher_->read_reservation(limit)->key, exercise_key(tag, n2));
}

TEST_F(ExerciseTest, LeavesAUsedDiskAlone) {
  const ReservationKey real = ReservationKey::make(tag, 7, NodeId{3});
  auto owner = lun(3);
  ASSERT_TRUE(owner->open(limit));
  ASSERT_TRUE(owner->register_ignore(real, limit));
  ASSERT_TRUE(owner->reserve(real, type5, limit));
  EXPECT_NE(why_not_free(*watcher_, tag, limit)->find("node 3, ownership generation 7"), std::string::npos);
  EXPECT_NE(failure(begin(n1, n2, hold_and_lose).get()), "");
  // This includes a resource that starts on the testing node, in the same session.
  auto same = lun(1);
  ASSERT_TRUE(same->open(limit));
  ASSERT_TRUE(same->register_ignore(ReservationKey::make(tag, 7, n1), limit));
  EXPECT_EQ(watcher_->read_reservation(limit)->key, real);
  EXPECT_EQ(watcher_->read_keys(limit)->keys.size(), 2u);
}

TEST_F(ExerciseTest, ADiskWithDataIsNotFree) {
  std::vector<uint8_t> block(4096);
  block[510] = 0x55;
  block[511] = 0xaa;
  ASSERT_TRUE(watcher_->write(0, block.data(), block.size(), limit));
  EXPECT_NE(why_not_free(*watcher_, tag, limit)->find("contains data"), std::string::npos);
}

}  // namespace
}  // namespace holdfast::disk
