// Tests the turns and the counting of KernelReset. tests/lab/test_cut_writes.py covers the real kernel.
#include "iscsi/transports/kernel_reset.h"

#include <fcntl.h>
#include <gtest/gtest.h>

#include <cerrno>
#include <deque>
#include <filesystem>
#include <future>

#include "base/io/local_socket.h"
#include "base/time/clock.h"

namespace holdfast::scsi {
namespace {

using Support = KernelReset::Support;
constexpr Duration long_limit = Duration::seconds(20), short_limit = Duration::milliseconds(30);

class KernelResetTest : public testing::Test {
 protected:
  void TearDown() override { std::filesystem::remove_all(directory_); }

  std::string turn_file() const { return directory_ + "/host0"; }
  KernelReset disk(std::function<int(Duration)> send, Support support = Support::certain,
                   bool goes_first = false) const {
    return KernelReset({"/dev/sdx", turn_file(), directory_ + "/lun", goes_first, support, std::move(send)});
  }
  // The kernel gives the results in `results`, which must be used up exactly.
  KernelReset scripted(std::deque<int>& results, Support support = Support::certain) const {
    return disk(
        [&results](Duration) {
          const int next = results.at(0);
          results.pop_front();
          return next;
        },
        support);
  }

 private:
  const std::string directory_ = fmt::format("{}kernel-reset-{}", testing::TempDir(), getpid());
};

ErrorCode code_of(const Status& status) {
  return status ? ErrorCode::ok : status.error().code;
}

TEST_F(KernelResetTest, TheLateAnswerOfAnotherDiskDoesNotCount) {
  std::deque<int> first{ETIMEDOUT, ETIMEDOUT}, second{0, 0, ETIMEDOUT, 0};
  auto waiting = scripted(first), other = scripted(second);
  EXPECT_EQ(code_of(waiting.run(long_limit)), ErrorCode::timeout);
  EXPECT_EQ(code_of(waiting.run(long_limit)), ErrorCode::timeout);
  EXPECT_EQ(code_of(other.run(long_limit)), ErrorCode::timeout);
  EXPECT_EQ(code_of(other.run(long_limit)), ErrorCode::ok);
  EXPECT_TRUE(second.empty());
}

TEST_F(KernelResetTest, ItsOwnLateAnswerCountsUntilTheLunChanges) {
  std::deque<int> results{ETIMEDOUT, 0, ETIMEDOUT, 0, 0, 0};
  auto reset = scripted(results);
  EXPECT_EQ(code_of(reset.run(long_limit)), ErrorCode::timeout);
  EXPECT_EQ(code_of(reset.run(long_limit)), ErrorCode::ok);
  EXPECT_EQ(code_of(reset.run(long_limit)), ErrorCode::timeout);
  reset.forget_earlier_resets();
  EXPECT_EQ(code_of(reset.run(long_limit)), ErrorCode::ok);
  EXPECT_TRUE(results.empty());
}

TEST_F(KernelResetTest, AbandonedResetsExpire) {
  std::deque<int> results{ETIMEDOUT, 0};
  EXPECT_EQ(code_of(scripted(results).run(long_limit)), ErrorCode::timeout);
  std::filesystem::last_write_time(turn_file(),
                                   std::filesystem::last_write_time(turn_file()) - std::chrono::hours(1));
  EXPECT_EQ(code_of(scripted(results).run(long_limit)), ErrorCode::ok);
}

TEST_F(KernelResetTest, ACollisionIsNeitherDoneNorUnsupported) {
  std::deque<int> results{EIO, EAGAIN, EIO, EIO, 0};
  EXPECT_EQ(code_of(scripted(results).run(long_limit)), ErrorCode::busy);
  EXPECT_EQ(code_of(scripted(results, Support::unknown).run(long_limit)), ErrorCode::busy);
  EXPECT_EQ(code_of(scripted(results, Support::unknown).run(long_limit)), ErrorCode::ok);
}

TEST_F(KernelResetTest, ATargetMayRefuseAResetBesideAnAbandonedReset) {
  std::deque<int> results{ETIMEDOUT, EIO};
  auto reset = scripted(results, Support::unknown);
  EXPECT_EQ(code_of(reset.run(long_limit)), ErrorCode::timeout);
  EXPECT_EQ(code_of(reset.run(long_limit)), ErrorCode::busy);
}

TEST_F(KernelResetTest, AMissingResetIsRecognized) {
  std::deque<int> once{EIO}, repeated{EIO, EIO, EIO, EIO};
  EXPECT_EQ(code_of(scripted(once, Support::absent).run(long_limit)), ErrorCode::unsupported);
  EXPECT_EQ(code_of(scripted(repeated, Support::unknown).run(long_limit)), ErrorCode::unsupported);
  EXPECT_TRUE(repeated.empty());
  EXPECT_TRUE(is_driver_without_reset("storvsc_host"));
  EXPECT_FALSE(is_driver_without_reset("qla2xxx"));
}

TEST_F(KernelResetTest, ALunThatWasResetOnceKeepsItsReset) {
  std::deque<int> results{0};
  EXPECT_EQ(code_of(scripted(results, Support::unknown).run(long_limit)), ErrorCode::ok);
  EXPECT_EQ(code_of(disk([](Duration) { return EIO; }, Support::unknown).run(long_limit)), ErrorCode::busy);
}

TEST_F(KernelResetTest, DisksTakeTurns) {
  std::deque<int> none;
  auto sending = disk([&](Duration) {
    EXPECT_EQ(code_of(scripted(none).run(short_limit)), ErrorCode::busy);
    return 0;
  });
  EXPECT_EQ(code_of(sending.run(long_limit)), ErrorCode::ok);
}

// The data disk asks again at once, so without its priority the quorum would rarely get a turn.
TEST_F(KernelResetTest, TheQuorumGoesFirst) {
  std::atomic<bool> quorum_has_sent = false;
  auto quorum = disk(
      [&](Duration) {
        quorum_has_sent = true;
        return 0;
      },
      Support::certain, true);
  std::future<Status> quorum_result;
  auto first = disk([&](Duration) {
    quorum_result = std::async(std::launch::async, [&] { return quorum.run(long_limit); });
    const Descriptor file(open(turn_file().c_str(), O_RDWR));
    for (bool quorum_waits = false; !quorum_waits; sleep_for(Duration::milliseconds(1))) {
      struct flock priority {};
      priority.l_type = F_WRLCK;
      priority.l_start = 1;
      quorum_waits = fcntl(file.get(), F_OFD_GETLK, &priority) != 0 || priority.l_type != F_UNLCK;
    }
    return 0;
  });
  auto second = disk([&](Duration) { return quorum_has_sent ? 0 : EAGAIN; });
  EXPECT_EQ(code_of(first.run(long_limit)), ErrorCode::ok);
  EXPECT_EQ(code_of(second.run(long_limit)), ErrorCode::ok);
  EXPECT_EQ(code_of(quorum_result.get()), ErrorCode::ok);
}

}  // namespace
}  // namespace holdfast::scsi
