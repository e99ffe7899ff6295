// Takes disks on tgtd, whose replies are altered to those of other arrays and host adapters.
#include <algorithm>

#include "iscsi/scsi/reset.h"
#include "iscsi/tests/altered_transport.h"
#include "iscsi/tests/conformance_fixture.h"
#include "resources/physical-disk/acquire.h"
#include "resources/physical-disk/retry.h"

namespace holdfast::disk {
namespace {

using scsi::Command;
using scsi::Completion;
using scsi::key_of;
using scsi::ReserveOut;
using scsi::soon;

class ArraysTest : public scsi::TgtdTest {
 protected:
  // Takes the disk as `node` in `generation`, with the retries of the resource. Generation 1 is the first
  // use.
  Status take(uint64_t generation, int node, std::vector<std::string> paths = {}) {
    if (paths.empty()) paths = {url()};
    Luns luns;
    for (const auto& path : paths) luns.push_back(make_altered_lun(scsi::attach(path, node), how_));
    Claim claim{key_of(generation, static_cast<uint64_t>(node)),
                {},
                caps_.identities.front(),
                soon,
                std::make_shared<std::atomic<bool>>(false)};
    claim.is_first_use = generation == 1;
    const auto attempt = [&](Duration, bool* answered) {
      Status done = acquire(luns, claim, &taken_);
      *answered = *claim.answered;
      return done;
    };
    return take_patiently(attempt, Duration::seconds(30), [] { return true; });
  }
  ReservationKey holder() { return connect(9)->read_reservation(soon)->key; }
  int64_t executed(ReserveOut action) const {
    return std::ranges::count_if(how_.executed, [&](const auto& one) { return is_reserve_out(one, action); });
  }

  scsi::Alterations how_{.has_abort = true};
  Taken taken_;
};

TEST_F(ArraysTest, WithoutAResetADiskIsTakenAndMoves) {
  how_.has_reset = false;
  ASSERT_OK(take(1, 1));
  ASSERT_OK(take(2, 2));
  how_.executed.clear();
  ASSERT_OK(take(2, 2));
  EXPECT_EQ(executed(ReserveOut::preempt_and_abort), 1) << "it must abort the writes of its own key";
  EXPECT_EQ(executed(ReserveOut::preempt), 0);
  EXPECT_EQ(holder(), key_of(2, 2));
}

TEST_F(ArraysTest, WithoutAResetALostReservationNeedsTheAdministrator) {
  ASSERT_OK(take(1, 1));
  target_->restart();
  ASSERT_OK(take(2, 2));
  target_->restart();
  how_.has_reset = false;
  EXPECT_FAILS(ErrorCode::unsupported, take(3, 1));
  EXPECT_TRUE(connect(9)->read_keys(soon)->keys.empty());
  ASSERT_OK(
      reserve_idle(*connect(8), key_of(0, 1), scsi::ReservationType::write_exclusive_registrants_only, soon));
  EXPECT_OK(take(3, 1));
  EXPECT_FAILS(ErrorCode::conflict, reserve_idle(*connect(8), key_of(0, 1), scsi::type_1, soon));
  EXPECT_EQ(holder(), key_of(3, 1));
}

TEST_F(ArraysTest, WithNeitherResetNorAbortNoDiskIsTaken) {
  how_.has_reset = how_.has_abort = false;
  EXPECT_FAILS(ErrorCode::unsupported, take(1, 1));
  EXPECT_FAILS(ErrorCode::unsupported, take(1, 1));
  EXPECT_FAILS(ErrorCode::unsupported, take(2, 2));
}

TEST_F(ArraysTest, PreemptAndAbortReplacesASwallowedReset) {
  how_.reset_route = scsi::ResetRoute::swallowed;
  ASSERT_OK(take(1, 1));
  how_.executed.clear();
  ASSERT_OK(take(1, 1));
  EXPECT_EQ(executed(ReserveOut::preempt_and_abort), 1) << "it must abort the writes of its own key";
  EXPECT_EQ(taken_.warning, "");
  target_->restart();
  ASSERT_OK(take(2, 2));
  EXPECT_NE(taken_.warning.find("had lost its reservation"), std::string::npos);
}

TEST_F(ArraysTest, ASwallowedResetWithoutAbortFailsTheCheckButNoStart) {
  how_.reset_route = scsi::ResetRoute::swallowed;
  how_.has_abort = false;
  const auto lun = make_altered_lun(scsi::attach(url(), 3), how_);
  ASSERT_OK(lun->open(soon));
  EXPECT_FAILS(ErrorCode::unsupported, check_reset_arrives(*lun, caps_, soon));
  ASSERT_OK(take(1, 1));
  ASSERT_OK(take(2, 2));
  EXPECT_FALSE(taken_.may_abort);
}

TEST_F(ArraysTest, ALinuxTargetMustConfirmAResetThroughAnUnknownAdapter) {
  how_.reset_route = scsi::ResetRoute::unknown;
  const auto lun = make_altered_lun(scsi::attach(url(), 1), how_);
  ASSERT_OK(lun->open(soon));
  EXPECT_OK(check_reset_arrives(*lun, caps_, soon));
  scsi::Capabilities linux_target = caps_;
  linux_target.vendor = "LIO-ORG";
  const auto check_with = [&](uint16_t attention, int after_commands) {
    how_.before = [=](const Command&) mutable {
      return after_commands-- == 0 ? std::optional(Completion{2, 0x6, attention}) : std::nullopt;
    };
    return check_reset_arrives(*lun, linux_target, soon);
  };
  EXPECT_FAILS(ErrorCode::unsupported, check_with(0x2900, 0));
  EXPECT_OK(check_with(0x2903, 0));
  EXPECT_OK(check_with(0x2903, 2));  // Another program has consumed the first two confirmations.
}

TEST_F(ArraysTest, AConflictToTestUnitReadyMeansReady) {
  how_.before = [](const Command& command) {
    return command.cdb[0] == 0 ? std::optional(Completion{0x18}) : std::nullopt;
  };
  EXPECT_OK(take(1, 1));
  EXPECT_OK(take(2, 2));
}

// Each command of a takeover meets each condition. The longer condition outlasts the retries of one command.
TEST_F(ArraysTest, TransientConditionsDoNotFailATakeover) {
  const Completion busy{0x08}, task_set_full{0x28}, transition{2, 0x2, 0x040a}, attention{2, 0x6, 0x2a09},
      aborted{2, 0xb, 0x4703}, task_aborted{0x40}, requeued{.host_status = 0x0d};
  ASSERT_OK(take(1, 1));
  uint64_t generation = 1;
  for (const auto& [reply, times] : std::vector<std::pair<Completion, int>>{{task_set_full, 1},
                                                                            {transition, 1},
                                                                            {aborted, 1},
                                                                            {task_aborted, 1},
                                                                            {requeued, 1},
                                                                            {busy, 6},
                                                                            {attention, 6}}) {
    for (int first = 0, sent = 1; first < sent; ++first) {
      sent = 0;
      how_.before = [&, &reply = reply, times = times](const Command&) {
        const int number = sent++;
        return number >= first && number < first + times ? std::optional(reply) : std::nullopt;
      };
      how_.executed.clear();
      ++generation;
      const Status taken = take(generation, 1 + static_cast<int>(generation % 2));
      ASSERT_TRUE(taken) << "command " << first << ": " << taken.error().text();
      EXPECT_EQ(executed(ReserveOut::preempt), 0) << "command " << first << " hid PREEMPT AND ABORT";
    }
  }
}

TEST_F(ArraysTest, CommandsWithAnUnknownOutcomeAreNotRepeated) {
  const auto lun = make_altered_lun(scsi::attach(url(), 1), how_);
  ASSERT_OK(connect(2)->register_ignore(key_of(1, 2), soon));
  int sent = 0;
  how_.after = [&](const Command& command) -> std::optional<Completion> {
    if (command.cdb[0] != 0x8a && !is_reserve_out(command, ReserveOut::preempt)) return std::nullopt;
    ++sent;
    return Completion{2, 0xb, 0x4703};
  };
  const std::string block(4096, 'x');
  ASSERT_OK(lun->open(soon));
  EXPECT_FAILS(ErrorCode::io, lun->write(0, block.data(), block.size(), soon));
  ASSERT_OK(lun->open(soon));
  ASSERT_OK(lun->register_ignore(key_of(2, 1), soon));
  EXPECT_FAILS(ErrorCode::io, lun->preempt(key_of(2, 1), key_of(1, 2), scsi::type_1, false, soon));
  EXPECT_EQ(sent, 2);
}

TEST_F(ArraysTest, SeparateGatewaysAreRefusedForANewDiskAndReportedForAnOldDisk) {
  const scsi::TgtdTarget other;
  EXPECT_FAILS(ErrorCode::unsupported, take(1, 1, {url(), other.url()}));
  EXPECT_TRUE(connect(9)->read_keys(soon)->keys.empty());
  ASSERT_OK(take(2, 1, {url(), other.url()}));
  EXPECT_EQ(taken_.unshared, std::vector<size_t>{1});
  EXPECT_EQ(taken_.registered, (std::vector{true, false}));
}

}  // namespace
}  // namespace holdfast::disk
