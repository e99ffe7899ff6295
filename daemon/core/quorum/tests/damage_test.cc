// Damages the quorum LUN with flipped bits and stale or empty sectors. Recovery must find all acknowledged
// updates or refuse, and never accept an older state. HOLDFAST_DAMAGE_CASES=100000 runs a long campaign.
#include <gtest/gtest.h>

#include <cstdlib>
#include <deque>
#include <random>

#include "core/log/log_manager.h"

namespace holdfast::core {
namespace {

constexpr uint64_t ring_bytes = 512 * 1024, slot_bytes = 64 * 1024;
constexpr uint64_t slots_at = 64 * 1024, ring_at = slots_at + 2 * slot_bytes,
                   lun_bytes = ring_at + ring_bytes;

disk::Superblock layout() {
  disk::Superblock s;
  s.set_log_start_bytes(ring_at);
  s.set_log_size_bytes(ring_bytes);
  s.set_checkpoint_offset_bytes(slots_at);
  s.set_checkpoint_size_bytes(slot_bytes);
  return s;
}

struct Lun {
  std::string bytes = std::string(lun_bytes, '\0');
  std::deque<LunOp> orders;
  LunQueue lane{[this](LunOp op) { orders.push_back(std::move(op)); }};

  void work() {
    while (!orders.empty()) {
      LunOp op = std::move(orders.front());
      orders.pop_front();
      LunResult result;
      result.token = op.token;
      if (op.kind == LunOp::Kind::write)
        bytes.replace(op.offset_bytes, op.data.size(), op.data);
      else
        result.data = bytes.substr(op.offset_bytes, op.size_bytes);
      lane.on_result(result, Instant{1});
    }
  }
};

// A history as a locker writes it, with checkpoints in between and around the ring.
struct History {
  Lun lun;
  LogManager log{lun.lane};
  uint64_t sequence = 1, epoch = 1, update_epoch = 1, last_count = 0;
  std::string before_last;  // the LUN before the last record was written
  disk::Checkpoint newest;

  History() {
    disk::Checkpoint first = checkpoint_now();
    first.set_generation(1);
    first.set_log_previous_epoch(1);
    first.set_log_previous_sequence(1);
    first.set_log_previous_crc(12345);
    lun.bytes.replace(slots_at, slot_bytes,
                      encode_checkpoint(first).append(slot_bytes, '\0').substr(0, slot_bytes));
    log.recover(layout(), {}, [](const RecoveredLog& found) { ASSERT_TRUE(found.status); });
    lun.work();
  }
  explicit History(std::mt19937_64& random) : History() {
    const auto records = 3 + random() % 120;
    for (uint64_t i = 0; i < records; ++i) write(random);
  }

  disk::Checkpoint checkpoint_now() const {
    disk::Checkpoint c;
    c.set_sequence(sequence);
    c.set_last_epoch(update_epoch);
    auto* key = c.mutable_tree()->add_keys();
    key->set_path("state-" + std::to_string(sequence));
    return c;
  }
  void write(std::mt19937_64& random) {
    disk::LogBatch batch;
    if (random() % 20 == 0) ++epoch, batch.set_epoch_start(true);
    const auto count = last_count = batch.epoch_start() ? 0 : 1 + random() % 4;
    for (uint64_t i = 0; i < count; ++i) {
      auto* update = batch.add_updates();
      update->set_sequence(++sequence);
      update->set_epoch(update_epoch = epoch);
      update->set_cause(std::string(random() % 9000, 'c'));
    }
    before_last = lun.bytes;
    log.append(epoch, batch, [](const Status& status) { ASSERT_TRUE(status); });
    lun.work();
    if (!log.wants_checkpoint()) return;
    log.checkpoint(checkpoint_now(), [](const Status& status) { ASSERT_TRUE(status); });
    lun.work();
    before_last = lun.bytes;
  }
};

struct DamageOutcome {
  Status status;
  uint64_t sequence = 0;
};
DamageOutcome recover(const std::string& bytes, std::shared_ptr<const disk::Checkpoint> archive,
                      uint64_t logged) {
  Lun lun;
  lun.bytes = bytes;
  LogManager log(lun.lane);
  DamageOutcome out{fail(ErrorCode::internal, "no answer")};
  log.recover(layout(), {true, std::move(archive), logged}, [&](const RecoveredLog& found) {
    out.status = found.status;
    out.sequence = found.checkpoint.sequence();
    // The state matches its sequence, and the updates follow without a gap.
    if (found.status) {
      EXPECT_EQ(found.checkpoint.tree().keys(0).path(), "state-" + std::to_string(out.sequence));
      for (const auto& update : found.updates) EXPECT_EQ(update.sequence(), ++out.sequence);
    }
  });
  lun.work();
  return out;
}

// One spot: flipped bits, a sector of zeros, or one that was never overwritten.
void damage(std::string& bytes, const std::string& older, std::mt19937_64& random) {
  const uint64_t place = slots_at + random() % (lun_bytes - slots_at);
  const uint64_t sector = place / 512 * 512,
                 count = std::min<uint64_t>(512 << (random() % 6), lun_bytes - sector);
  switch (random() % 3) {
    case 0:
      bytes[place] = static_cast<char>(bytes[place] ^ (1 << (random() % 8)));
      break;
    case 1:
      std::fill_n(bytes.begin() + static_cast<int64_t>(sector), count, '\0');
      break;
    default:
      bytes.replace(sector, count, older.substr(sector, count));
  }
}

int cases() {
  const char* given = getenv("HOLDFAST_DAMAGE_CASES");
  return given ? atoi(given) : 1000;
}

TEST(Damage, NeverAWrongState) {
  int whole = 0, salvaged = 0, refused = 0, last_lost = 0;
  for (int seed = 0; seed < (cases() + 99) / 100; ++seed) {
    std::mt19937_64 random(static_cast<uint64_t>(seed));
    const History history(random);
    ASSERT_EQ(recover(history.lun.bytes, nullptr, 0).sequence, history.sequence) << "seed " << seed;
    // The replica of a node is as new as the cluster, or somewhat behind.
    const auto archive = std::make_shared<disk::Checkpoint>(history.checkpoint_now());
    for (int i = 0; i < 100; ++i) {
      std::string bytes = history.lun.bytes;
      const int spots = 1 + static_cast<int>(random() % 3);
      for (int spot = 0; spot < spots; ++spot) damage(bytes, history.before_last, random);
      const bool with_archive = random() % 2 == 0;
      // The last disk heartbeat is up to 200 ms old.
      const uint64_t logged = history.sequence - random() % 2 * history.last_count;
      const auto found = recover(bytes, with_archive ? archive : nullptr, logged);
      if (!found.status) {
        EXPECT_EQ(found.status.error().code, ErrorCode::corrupt);
        EXPECT_FALSE(with_archive) << "seed " << seed << ": " << found.status.error().text();
        ++refused;
      } else if (found.sequence == history.sequence) {
        ++(bytes == history.lun.bytes ? whole : salvaged);
      } else {
        // A damaged last record looks like one that was being written when its node died.
        EXPECT_FALSE(with_archive) << "seed " << seed;
        EXPECT_GE(found.sequence, logged) << "seed " << seed << " case " << i;
        ++last_lost;
      }
    }
  }
  RecordProperty("salvaged", salvaged);
  printf(
      "%d cases: %d without effect, %d recovered in full, %d refused with the reason, %d lost the last "
      "record, as after "
      "a torn write\n",
      whole + salvaged + refused + last_lost, whole, salvaged, refused, last_lost);
  EXPECT_GT(salvaged, refused);
}

TEST(Damage, ARecordLongerThanOneReadIsSeenBehindABrokenOne) {
  History history;
  for (const size_t size : {size_t{100}, size_t{log_read_bytes_max + 20'000}}) {
    disk::LogBatch batch;
    auto* update = batch.add_updates();
    update->set_sequence(++history.sequence);
    update->set_epoch(1);
    update->set_cause(std::string(size, 'c'));
    history.log.append(1, batch, [](const Status& status) { ASSERT_TRUE(status); });
    history.lun.work();
  }
  ASSERT_EQ(recover(history.lun.bytes, nullptr, 0).sequence, 3U);
  history.lun.bytes[ring_at + 100] ^= 1;
  const auto found = recover(history.lun.bytes, nullptr, 0);
  ASSERT_FALSE(found.status) << "it ends with update " << found.sequence;
  EXPECT_EQ(found.status.error().code, ErrorCode::corrupt);
}

}  // namespace
}  // namespace holdfast::core
