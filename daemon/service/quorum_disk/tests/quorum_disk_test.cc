// QuorumDisk on a local quorum file, and on a LUN that hangs.
#include "service/quorum_disk/quorum_disk.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <vector>

#include "service/quorum_disk/lun_executor.h"
#include "storage/quorum/local_lun.h"

namespace holdfast {
namespace {

using core::LunOp;
using core::LunResult;
using Kind = LunOp::Kind;
constexpr size_t block = 4096;

// What the disk's thread reports, awaited by the test.
class Results {
 public:
  std::function<void(LunResult)> sink() {
    return [this](LunResult r) {
      std::lock_guard lock(mutex_);
      results_.push_back(std::move(r));
      arrived_.notify_all();
    };
  }
  LunResult next() {
    std::unique_lock lock(mutex_);
    if (!arrived_.wait_for(lock, std::chrono::seconds(20), [&] { return !results_.empty(); })) {
      ADD_FAILURE() << "no result came";
      return {};
    }
    LunResult r = std::move(results_.front());
    results_.pop_front();
    return r;
  }
  size_t waiting() {
    std::lock_guard lock(mutex_);
    return results_.size();
  }

 private:
  std::mutex mutex_;
  std::condition_variable arrived_;
  std::deque<LunResult> results_;
};

class QuorumDiskTest : public testing::Test {
 protected:
  QuorumDiskTest() {
    int fd = mkstemp(path_);
    EXPECT_EQ(ftruncate(fd, 1 << 20), 0);
    close(fd);
  }
  ~QuorumDiskTest() override { unlink(path_); }

  LunOp op(Kind kind) {
    LunOp o;
    o.token = ++token_;
    o.kind = kind;
    o.own = key_;
    return o;
  }
  LunOp disk_heartbeat() {
    LunOp o = op(Kind::write);
    o.data.assign(block, 'b');
    o.then_read_reservation = true;
    return o;
  }
  LunResult run(QuorumDisk& disk, LunOp o) {
    const uint64_t token = o.token;
    disk.execute(std::move(o));
    LunResult r = results_.next();
    EXPECT_EQ(r.token, token);
    return r;
  }

  char path_[64] = "/tmp/holdfast-quorum-disk-XXXXXX";
  const ReservationKey key_{0x1234000000010001};
  uint64_t token_ = 0;
  Results results_;
};

TEST_F(QuorumDiskTest, ABeaconIsAWriteAndTheReservationAfterIt) {
  QuorumDisk disk(make_local_lun(path_), results_.sink());
  EXPECT_TRUE(run(disk, op(Kind::open)).ok());

  LunResult free = run(disk, disk_heartbeat());
  EXPECT_TRUE(free.ok());
  EXPECT_TRUE(free.holder_known);
  EXPECT_TRUE(free.holder.is_none());

  EXPECT_TRUE(run(disk, op(Kind::register_ignore)).ok());
  EXPECT_TRUE(run(disk, op(Kind::reserve)).ok());
  LunResult held = run(disk, disk_heartbeat());
  EXPECT_TRUE(held.ok());
  EXPECT_TRUE(held.holder_known);
  EXPECT_EQ(held.holder, key_);
  EXPECT_TRUE(held.write_exclusive);

  LunOp plain = disk_heartbeat();
  plain.then_read_reservation = false;
  EXPECT_FALSE(run(disk, plain).holder_known);
}

TEST_F(QuorumDiskTest, AWriteThatFailedStillTellsWhoHolds) {
  QuorumDisk disk(make_local_lun(path_), results_.sink());
  EXPECT_TRUE(run(disk, op(Kind::open)).ok());
  LunOp beyond = disk_heartbeat();
  beyond.offset_bytes = 1 << 20;
  LunResult r = run(disk, beyond);
  EXPECT_EQ(r.code, ErrorCode::invalid_argument);
  EXPECT_TRUE(r.holder_known);
}

TEST_F(QuorumDiskTest, NothingWorksOnAClosedSession) {
  QuorumDisk disk(make_local_lun(path_), results_.sink());
  LunResult r = run(disk, disk_heartbeat());
  EXPECT_TRUE(r.session_lost());
  EXPECT_FALSE(r.holder_known);
  EXPECT_TRUE(run(disk, op(Kind::open)).ok());
  EXPECT_TRUE(run(disk, op(Kind::close)).ok());
  EXPECT_TRUE(run(disk, op(Kind::read_reservation)).session_lost());
}

TEST_F(QuorumDiskTest, ResultsComeInTheOrderOfTheOrders) {
  QuorumDisk disk(make_local_lun(path_), results_.sink());
  disk.execute(op(Kind::open));
  for (int i = 0; i < 200; ++i) disk.execute(disk_heartbeat());
  for (uint64_t token = 1; token <= 201; ++token) ASSERT_EQ(results_.next().token, token);
}

TEST_F(QuorumDiskTest, AFileThatAnotherProcessUsesIsUnreachable) {
  QuorumDisk first(make_local_lun(path_), results_.sink());
  EXPECT_TRUE(run(first, op(Kind::open)).ok());
  QuorumDisk second(make_local_lun(path_), results_.sink());
  LunResult r = run(second, op(Kind::open));
  EXPECT_EQ(r.code, ErrorCode::unreachable);
  EXPECT_NE(r.message.find("another process uses"), std::string::npos) << r.message;
}

// All is well with it, and nobody holds it.
class QuietLun : public scsi::Lun {
 public:
  Status open(Duration) override { return {}; }
  void close() override {}
  bool is_open() const override { return true; }
  Result<scsi::Capabilities> capabilities(Duration) override { return scsi::Capabilities{}; }
  Status test_unit_ready(Duration) override { return {}; }
  Status register_key(ReservationKey, ReservationKey, Duration) override { return {}; }
  Status register_ignore(ReservationKey, Duration) override { return {}; }
  Status reserve(ReservationKey, scsi::ReservationType, Duration) override { return {}; }
  Status release(ReservationKey, scsi::ReservationType, Duration) override { return {}; }
  Status clear(ReservationKey, Duration) override { return {}; }
  Status preempt(ReservationKey, ReservationKey, scsi::ReservationType, bool, Duration) override {
    return {};
  }
  Result<scsi::RegisteredKeys> read_keys(Duration) override { return scsi::RegisteredKeys{}; }
  Result<scsi::Reservation> read_reservation(Duration) override { return scsi::Reservation{}; }
  Result<std::vector<scsi::FullStatusEntry>> read_full_status(Duration) override {
    return std::vector<scsi::FullStatusEntry>{};
  }
  Status lun_reset(Duration) override { return {}; }
  Status read(uint64_t, void*, size_t, Duration) override { return {}; }
  Status write(uint64_t, const void*, size_t, Duration) override { return {}; }
  uint64_t size_bytes() const override { return 1 << 20; }
};

// Its target restarts whenever something was written.
class RestartingLun : public QuietLun {
 public:
  Result<scsi::Reservation> read_reservation(Duration) override {
    ++attentions_;
    return scsi::Reservation{};
  }
  uint64_t unit_attention_count() const override { return attentions_; }

 private:
  uint64_t attentions_ = 0;
};

TEST_F(QuorumDiskTest, ATargetThatRestartsAfterTheBeaconIsNoticed) {
  QuorumDisk disk(std::make_unique<RestartingLun>(), results_.sink());
  EXPECT_TRUE(run(disk, op(Kind::open)).ok());
  LunResult r = run(disk, disk_heartbeat());
  EXPECT_EQ(r.code, ErrorCode::unit_attention);
  EXPECT_TRUE(r.holder_known);
}

// Behaves like LUN 0 of the Linux target.
class DeletableLun : public QuietLun {
 public:
  Status open(Duration) override {
    is_open_ = !is_deleted;
    return is_open_ ? Status() : fail(ErrorCode::not_found, "There is no LUN");
  }
  void close() override { is_open_ = false; }
  bool is_open() const override { return is_open_; }
  Status read(uint64_t, void* buffer, size_t size, Duration) override {
    std::fill_n(static_cast<char*>(buffer), size, is_deleted || is_erased ? '\0' : 'a');
    return {};
  }
  bool is_deleted = false, is_erased = false;

 private:
  bool is_open_ = false;
};

TEST_F(QuorumDiskTest, ADeletedLunIsMissingAndAnErasedLunIsBlank) {
  for (const bool is_deleted : {true, false}) {
    auto owned = std::make_unique<DeletableLun>();
    DeletableLun& lun = *owned;
    LunExecutor executor(std::move(owned), {});
    LunOp read = op(Kind::read);
    read.size_bytes = block;
    ASSERT_TRUE(executor.run(op(Kind::open)).ok());
    ASSERT_TRUE(executor.run(read).ok());
    (is_deleted ? lun.is_deleted : lun.is_erased) = true;
    EXPECT_TRUE(executor.run(read).session_lost());
    EXPECT_EQ(executor.run(op(Kind::open)).code, is_deleted ? ErrorCode::not_found : ErrorCode::ok);
    for (int i = 0; i < 2; ++i) EXPECT_EQ(executor.run(read).ok(), !is_deleted);
  }
}

// A LUN whose open() hangs until it is let go, as a process in the kernel's D state does.
class HangingLun : public QuietLun {
 public:
  struct Gate {
    std::mutex mutex;
    std::condition_variable changed;
    bool reached = false, open = false, left = false;
    void set(bool Gate::*what) {
      std::lock_guard lock(mutex);
      this->*what = true;
      changed.notify_all();
    }
    void await(bool Gate::*what) {
      std::unique_lock lock(mutex);
      EXPECT_TRUE(changed.wait_for(lock, std::chrono::seconds(20), [&] { return this->*what; }));
    }
  };
  explicit HangingLun(std::shared_ptr<Gate> gate) : gate_(std::move(gate)) {}
  ~HangingLun() override { gate_->set(&Gate::left); }

  Status open(Duration) override {
    gate_->set(&Gate::reached);
    gate_->await(&Gate::open);
    return {};
  }

 private:
  std::shared_ptr<Gate> gate_;
};

TEST_F(QuorumDiskTest, ADiskThatHangsIsLeftBehind) {
  auto gate = std::make_shared<HangingLun::Gate>();
  const auto begun = std::chrono::steady_clock::now();
  {
    QuorumDisk disk(std::make_unique<HangingLun>(gate), results_.sink());
    disk.execute(op(Kind::open));
    disk.execute(disk_heartbeat());
    gate->await(&HangingLun::Gate::reached);
  }
  const auto took = std::chrono::steady_clock::now() - begun;
  EXPECT_LT(took, std::chrono::seconds(10)) << "the service waits for a stuck disk in bounds only";
  gate->set(&HangingLun::Gate::open);
  gate->await(&HangingLun::Gate::left);  // the thread cleans up behind itself
  EXPECT_EQ(results_.waiting(), 0u)
      << "nothing is reported to one that is gone, and nothing more is executed";
}

// A target that told once what it can, and is busy when it is asked again.
class BusyLun : public HangingLun {
 public:
  explicit BusyLun(std::vector<bool>& aborts) : HangingLun(std::make_shared<Gate>()), aborts_(aborts) {}
  Result<scsi::Capabilities> capabilities(Duration) override { return fail(ErrorCode::busy, "busy"); }
  Status preempt(ReservationKey, ReservationKey, scsi::ReservationType, bool abort, Duration) override {
    aborts_.push_back(abort);
    return {};
  }

 private:
  std::vector<bool>& aborts_;
};

TEST(LunExecutor, WhetherATakeoverAbortsIsDecidedByTheCoreAlone) {
  std::vector<bool> aborts;
  LunExecutor executor(std::make_unique<BusyLun>(aborts), {});
  core::LunOp preempt;
  preempt.kind = Kind::preempt;
  for (const bool abort : {true, false}) {
    preempt.abort = abort;
    EXPECT_TRUE(executor.run(preempt).ok());
  }
  EXPECT_EQ(aborts, (std::vector<bool>{true, false})) << "writes of the old holder in flight would survive";
}

}  // namespace
}  // namespace holdfast
