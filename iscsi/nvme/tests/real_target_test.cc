// These tests need a real target, and destroy the content of its namespace. tests/lab/test_nvme_target.py
// sets HOLDFAST_TEST_NVME to "ADDRESS SUBSYSTEM NAMESPACE".
#include <gtest/gtest.h>

#include <barrier>
#include <future>
#include <sstream>

#include "iscsi/nvme/takeover_check.h"
#include "iscsi/nvme/tcp_paths.h"
#include "iscsi/probe/probe.h"
#include "iscsi/scsi/clear_all.h"

namespace holdfast::nvme {
namespace {

constexpr Duration limit = Duration::seconds(20);
constexpr auto write_exclusive = scsi::ReservationType::write_exclusive;

class NvmeTarget : public ::testing::Test {
 protected:
  void SetUp() override {
    const char* given = getenv("HOLDFAST_TEST_NVME");
    if (given == nullptr) GTEST_SKIP() << "needs HOLDFAST_TEST_NVME";
    path_.kind = scsi::Attachment::Kind::nvme_tcp;
    path_.port = 4420;
    path_.nvme.host_nqn = "nqn.2026-12.example.holdfast:test";
    std::istringstream(given) >> path_.host >> path_.target >> path_.nvme.namespace_id;
    const auto lun = connect_as({path_}, "", limit);
    ASSERT_TRUE(lun) << lun.error().text();
    ASSERT_TRUE(scsi::clear_all(**lun, limit));
  }
  std::unique_ptr<scsi::Lun> connect() const { return connect_as({path_}, "", limit).value(); }
  static ReservationKey key(uint64_t epoch, uint64_t node) {
    return ReservationKey::make(0x7e57, epoch, NodeId{node});
  }

  scsi::Attachment path_;
};

TEST_F(NvmeTarget, PassesTheCommandTestAndTheTakeoverCheck) {
  const auto lun = connect();
  const auto steps = scsi::test_commands({{"", lun.get()}}, lun->capabilities(limit).value(), 0, limit).steps;
  EXPECT_TRUE(steps.back().passed) << steps.back().name << ": " << steps.back().detail;
  const auto tested = check_takeover({path_}, 0, limit);
  ASSERT_TRUE(tested) << tested.error().text();
  EXPECT_TRUE(*tested) << "the target refused the write instead of waiting for it";
  EXPECT_TRUE(lun->read_keys(limit)->keys.empty());
}

TEST_F(NvmeTarget, ReadsWhatAnotherHostWrote) {
  const auto writer = connect(), reader = connect();
  for (const size_t size : {4096, 16384, 20480, 1 << 20}) {
    std::string data(size, '\0'), back = data;
    for (size_t i = 0; i < size; ++i) data[i] = static_cast<char>(i * 31 + i / 4096 + size / 4096);
    ASSERT_TRUE(writer->write(4 << 20, data.data(), size, limit));
    ASSERT_TRUE(reader->read(4 << 20, back.data(), size, limit));
    EXPECT_TRUE(back == data) << size;
  }
}

TEST_F(NvmeTarget, RefusesANamespaceWithAnotherIdentity) {
  path_.nvme.identity = "eui.0000000000000001";
  EXPECT_EQ(connect_as({path_}, "", limit).error().code, ErrorCode::foreign);
}

TEST_F(NvmeTarget, ReportsMoreHostsThanFitInOnePage) {
  constexpr size_t hosts = 70;
  for (size_t host = 1; host <= hosts; ++host) ASSERT_TRUE(connect()->register_ignore(key(host, 1), limit));
  EXPECT_EQ(connect()->read_keys(limit)->keys.size(), hosts);
}

TEST_F(NvmeTarget, ExactlyOneOfTwoChallengersWins) {
  std::array luns{connect(), connect(), connect()};
  size_t holder = 0;
  ASSERT_TRUE(luns[0]->register_ignore(key(0, 0), limit));
  ASSERT_TRUE(luns[0]->reserve(key(0, 0), write_exclusive, limit));
  int wins_of_first = 0;
  for (uint64_t epoch = 1; epoch <= 1000; ++epoch) {
    std::barrier start(2);
    const auto challenge = [&](size_t node) {
      const Status registered = luns[node]->register_ignore(key(epoch, node), limit);
      start.arrive_and_wait();
      const Status taken = registered.and_then([&] {
        return luns[node]->preempt(key(epoch, node), key(epoch - 1, holder), write_exclusive, true, limit);
      });
      EXPECT_TRUE(taken || taken.error().code == ErrorCode::conflict) << taken.error().text();
      return taken.has_value();
    };
    const size_t first = (holder + 1) % 3, second = (holder + 2) % 3;
    auto first_challenge = std::async(std::launch::async, challenge, first);
    const bool second_won = challenge(second), first_won = first_challenge.get();
    ASSERT_NE(first_won, second_won) << "epoch " << epoch;
    wins_of_first += first_won ? 1 : 0;
    const size_t loser = first_won ? second : first;
    holder = first_won ? first : second;
    ASSERT_EQ(luns[loser]->read_reservation(limit)->key, key(epoch, holder));
  }
  printf("1000 races: %d won by the first challenger, %d by the second\n", wins_of_first,
         1000 - wins_of_first);
}

}  // namespace
}  // namespace holdfast::nvme
