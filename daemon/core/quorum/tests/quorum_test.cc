#include <gtest/gtest.h>

#include <deque>

#include "core/log/log_manager.h"
#include "core/quorum/quorum_manager.h"
#include "simulation/immediate_lun.h"

namespace holdfast::core {
namespace {

using Outcome = ArbitrationResult::Outcome;
using sim::ImmediateLun;

disk::Superblock superblock(const ImmediateLun& lun) {
  return decode_superblocks(lun.read(0, 2 * block_bytes)).superblock;
}

// Writes only the head, for speed: epoch 5 of node 3, without a reservation.
void make_epoch_5(ImmediateLun& disk) {
  auto s = sim::formatted_superblock(quorum_lun_bytes_min);
  s.set_epoch(5);
  s.set_holder(3);
  disk.write_superblock(s);
}

// One node's quorum part on the shared fake LUN; commands wait in a queue until the test lets them run.
struct Node : QuorumEvents {
  void on_device_replaced(const std::string& device) override { moved_to = device; }
  std::string moved_to;
  Node(ImmediateLun& lun, int id, int nexus, uint64_t incarnation = 0)
      : lun(lun),
        id(id),
        nexus(nexus),
        incarnation(incarnation != 0 ? incarnation : static_cast<uint64_t>(id)),
        lane([this](LunOp op) { queue.push_back(std::move(op)); }),
        quorum({"c1", 0x1234, NodeId{static_cast<uint64_t>(id)}, Incarnation{this->incarnation}}, lane,
               *this),
        log(lane) {
    lane.set_now(now);
    quorum.start(now);
  }
  bool step() {
    if (queue.empty()) return false;
    auto op = queue.front();
    queue.pop_front();
    if (op.kind == LunOp::Kind::open && lun.reachable && !same_nexus) nexus += 100;  // a new session
    if (op.kind == LunOp::Kind::lun_reset) ++resets;
    lane.on_result(lun.execute(nexus, op), now);
    return true;
  }
  void tick(Duration d) {
    now = now + d;
    lane.set_now(now);
    quorum.set_now(now);
    lane.on_time(now);
    quorum.on_time(now);
  }
  void run(int ms) {
    for (int i = 0; i < ms; ++i) {
      while (step()) {
      }
      tick(Duration::milliseconds(1));
    }
  }
  // `others`: further members of the view.
  void arbitrate(uint64_t epoch, std::vector<Predecessor> predecessors, std::vector<uint64_t> others = {},
                 ReservationKey abandoned = {}) {
    result.reset();
    ArbitrationRequest r;
    r.abandoned = abandoned;
    r.still_since = still_since;
    r.view.set_epoch(epoch);
    r.view.set_owner(id);
    others.push_back(static_cast<uint64_t>(id));
    for (uint64_t member : others) {
      auto* m = r.view.add_members();
      m->set_node(static_cast<uint32_t>(member));
      m->set_incarnation(member == static_cast<uint64_t>(id) ? incarnation : member);
    }
    r.predecessors = std::move(predecessors);
    r.time_limit = Duration::seconds(3);
    quorum.arbitrate(r);
  }
  void on_arbitrated(const ArbitrationResult& r) override { result = r; }
  void on_rekey_needed(const std::string& why) override { rekey = why; }
  void on_superseded(const std::string& why) override { superseded = why; }
  void on_head_read() override {}

  ImmediateLun& lun;
  int id, nexus;
  bool same_nexus = false;  // a new session is the same nexus, as its ISID is
  int resets = 0;
  uint64_t incarnation;
  Instant still_since;  // For the next arbitration.
  std::deque<LunOp> queue;
  Instant now{1'000'000'000};
  LunQueue lane;
  QuorumManager quorum;
  LogManager log;
  std::optional<ArbitrationResult> result;
  std::string rekey, superseded;
};

struct QuorumTest : ::testing::Test {
  QuorumTest() { format(); }
  void format(bool preempt_and_abort = false) {
    own.emplace(40 * 1024 * 1024, preempt_and_abort);
    lun().write_superblock(sim::formatted_superblock(lun().bytes()));
    disk::Checkpoint c;
    c.set_generation(1);
    lun().write(checkpoint_offset_bytes, encode_checkpoint(c));
  }
  ImmediateLun& lun() { return *own; }

 private:
  std::optional<ImmediateLun> own;
};

TEST_F(QuorumTest, FormsThenDefends) {
  Node a(lun(), 1, 1);
  a.arbitrate(2, {{Epoch{1}, NodeId{1}}});
  a.run(50);
  ASSERT_TRUE(a.result && a.result->outcome == Outcome::won) << (a.result ? a.result->reason : "no verdict");
  EXPECT_EQ(lun().holder().counter(), 2u);
  a.arbitrate(3, {{Epoch{2}, NodeId{1}}});
  a.run(50);
  ASSERT_TRUE(a.result && a.result->outcome == Outcome::won);
  EXPECT_EQ(superblock(lun()).epoch(), 3u);
}

TEST_F(QuorumTest, EveryInterleavingOfTwoChallengersHasOneWinner) {
  for (uint64_t seed = 0; seed < 3000; ++seed) {
    ImmediateLun disk(block_bytes * 4);
    make_epoch_5(disk);
    const bool amnesia = seed % 3 == 0;
    if (!amnesia) disk.reserve_for(1, ReservationKey::make(0x1234, 5, NodeId{3}));
    Node a(disk, 1, 11), b(disk, 2, 12);
    a.arbitrate(6, {{Epoch{5}, NodeId{3}}});
    b.arbitrate(6 + seed % 2, {{Epoch{5}, NodeId{3}}});
    uint64_t random = seed * 6364136223846793005ULL + 1442695040888963407ULL;
    for (int i = 0; i < 4000 && !(a.result && b.result); ++i) {
      random = random * 6364136223846793005ULL + 1442695040888963407ULL;
      Node& n = (random >> 62) & 1 ? a : b;
      if (!n.step()) n.tick(Duration::milliseconds(1));
    }
    ASSERT_TRUE(a.result && b.result) << seed;
    int wins = (a.result->outcome == Outcome::won) + (b.result->outcome == Outcome::won);
    ASSERT_EQ(wins, 1) << seed << ": " << a.result->reason << " | " << b.result->reason;
    Node& winner = a.result->outcome == Outcome::won ? a : b;
    EXPECT_EQ(disk.holder().node().value, static_cast<uint64_t>(winner.id));
    EXPECT_EQ(superblock(disk).holder(), static_cast<uint32_t>(winner.id));
  }
}

// A node pauses after writing its superblock, and resumes when another node has waited long enough to form.
// Both must not win.
TEST_F(QuorumTest, WhoWakesUpInItsContestAndWinsIsNotFormedOver) {
  constexpr int asleep_ms = 600;
  int woken_won = 0, former_won = 0;
  for (uint64_t seed = 0; seed < 3000; ++seed) {
    ImmediateLun disk(block_bytes * 4);
    make_epoch_5(disk);
    Node a(disk, 1, 11), b(disk, 2, 12);
    a.arbitrate(6, {{Epoch{5}, NodeId{3}}});
    while (superblock(disk).epoch() != 6) ASSERT_TRUE(a.step());
    for (uint64_t more = seed % 4; more > 0; --more) a.step();
    b.run(asleep_ms);  // The other node is reading the LUN.
    a.tick(Duration::milliseconds(asleep_ms));
    ASSERT_EQ(b.quorum.observation()->head.superblock.epoch(), 6u);
    b.still_since = b.quorum.observation()->changed_at;
    uint64_t random = seed * 6364136223846793005ULL + 1442695040888963407ULL;
    auto below = [&](uint64_t n) {
      random = random * 6364136223846793005ULL + 1442695040888963407ULL;
      return (random >> 33) % n;
    };
    for (uint64_t early = below(8); early > 0; --early) a.step();
    b.arbitrate(7, {{Epoch{6}, NodeId{1}}});
    for (int i = 0; i < 4000 && !(a.result && b.result); ++i) {
      Node& n = below(2) ? a : b;
      if (!n.step()) n.tick(Duration::milliseconds(1));
    }
    ASSERT_TRUE(a.result && b.result) << seed;
    const bool woke = a.result->outcome == Outcome::won, formed = b.result->outcome == Outcome::won;
    // If the pause followed its disk heartbeat, its proof is old and it leaves at once.
    if (woke && formed) {
      ASSERT_GE((a.now - a.quorum.proven_at()).ms(), asleep_ms) << seed;
    }
    woken_won += woke, former_won += formed;
  }
  EXPECT_GT(woken_won, 100);
  EXPECT_GT(former_won, 100);
}

TEST_F(QuorumTest, UnreachableIsNoConflict) {
  Node a(lun(), 1, 1);
  lun().reachable = false;
  a.arbitrate(2, {{Epoch{1}, NodeId{1}}});
  a.run(5000);
  ASSERT_TRUE(a.result);
  EXPECT_EQ(a.result->outcome, Outcome::unreachable);
}

TEST_F(QuorumTest, HolderAsksForRekeyAfterAmnesiaAndLostSession) {
  Node a(lun(), 1, 1);
  a.arbitrate(2, {{Epoch{1}, NodeId{1}}});
  a.run(300);
  ASSERT_TRUE(a.quorum.holding());
  EXPECT_FALSE(a.quorum.degraded());
  lun().reachable = false;
  a.run(1000);
  EXPECT_TRUE(a.quorum.degraded());
  EXPECT_TRUE(a.rekey.empty());
  lun().reachable = true;
  lun().forget_reservations();
  a.run(1000);
  EXPECT_FALSE(a.rekey.empty());
  a.arbitrate(3, {{Epoch{2}, NodeId{1}}});
  a.run(300);
  ASSERT_TRUE(a.result && a.result->outcome == Outcome::won);
  EXPECT_FALSE(a.quorum.degraded());
}

TEST_F(QuorumTest, OldHolderNoticesThatItWasReplaced) {
  Node a(lun(), 1, 1), b(lun(), 2, 2);
  a.arbitrate(2, {{Epoch{1}, NodeId{1}}});
  a.run(300);
  b.arbitrate(3, {{Epoch{2}, NodeId{1}}});
  b.run(300);
  ASSERT_TRUE(b.result && b.result->outcome == Outcome::won);
  a.run(500);
  EXPECT_FALSE(a.superseded.empty());
}

// The owner briefly lost its path, and its own view let another member take the LUN.
TEST_F(QuorumTest, AHolderWaitsForTheViewThatNamesIt) {
  Node a(lun(), 1, 1), b(lun(), 2, 2);
  a.arbitrate(2, {{Epoch{1}, NodeId{1}}}, {2});
  a.run(300);
  b.arbitrate(3, {{Epoch{2}, NodeId{1}}}, {1});
  while (lun().holder().counter() != 3) ASSERT_TRUE(b.step());
  a.run(500);
  EXPECT_EQ(a.superseded, "") << "the superblock is still to come";
  EXPECT_FALSE(a.quorum.may_write());
  b.run(300);
  a.run(2000);
  EXPECT_EQ(a.superseded, "");
  EXPECT_FALSE(a.quorum.may_write());
  a.run(10'000);
  EXPECT_NE(a.superseded, "") << "the node did not receive the view";
}

// A write of the previous session can still be in flight on the nexus that preempts its stale key. It must
// not overwrite the new log.
TEST_F(QuorumTest, OwnKeyOfAnEarlierSessionIsReplacedWithAReset) {
  format(true);
  Node a(lun(), 1, 1);
  a.arbitrate(2, {{Epoch{1}, NodeId{1}}});
  a.run(100);
  ASSERT_TRUE(a.quorum.holding());
  lun().register_for(77, lun().holder());
  a.same_nexus = true;
  lun().reachable = false;
  a.run(3000);
  lun().reachable = true;
  a.run(1500);
  ASSERT_NE(a.rekey, "");
  a.resets = 0;
  a.arbitrate(3, {{Epoch{2}, NodeId{1}}});
  a.run(100);
  ASSERT_TRUE(a.result && a.result->outcome == Outcome::won);
  EXPECT_GT(a.resets, 0);
}

// The superblock was written, but the answers were lost. The owner reads it before it arbitrates again.
TEST_F(QuorumTest, OwnUnfinishedArbitrationReplacesNoNode) {
  for (int answered = 1; answered < 24; ++answered) {
    format();
    Node a(lun(), 1, 1);
    a.arbitrate(2, {{Epoch{1}, NodeId{1}}});
    a.run(300);
    ASSERT_TRUE(a.quorum.holding());
    a.arbitrate(3, {{Epoch{2}, NodeId{1}}});
    for (int i = 0; i < answered && !a.result; ++i) a.step();
    if (a.result) continue;
    lun().reachable = false;
    a.run(4000);
    ASSERT_TRUE(a.result && a.result->outcome == Outcome::unreachable) << answered;
    lun().reachable = true;
    a.run(500);
    EXPECT_EQ(a.superseded, "") << answered;
    EXPECT_NE(a.rekey, "") << answered;
    a.arbitrate(3, {{Epoch{2}, NodeId{1}}});
    a.run(300);
    EXPECT_TRUE(a.result && a.result->outcome == Outcome::won) << answered << ": " << a.result->reason;
  }
}

// A nominee that won and died before saying so is replaced against its own nominated key.
TEST_F(QuorumTest, DeadWinnersKeyIsAPredecessor) {
  Node a(lun(), 1, 1), b(lun(), 2, 2);
  a.arbitrate(2, {{Epoch{1}, NodeId{1}}}, {2});
  a.run(100);
  b.arbitrate(3, {{Epoch{1}, NodeId{1}}, {Epoch{2}, NodeId{1}}});
  b.run(300);
  EXPECT_TRUE(b.result && b.result->outcome == Outcome::won) << b.result->reason;
}

// A node preempts and dies before it writes its superblock, so no surviving node knows its nomination.
TEST_F(QuorumTest, ReplacesAKeyWithoutAWinOnlyIfSeenBefore) {
  const ReservationKey unknown = ReservationKey::make(0x1234, 5, NodeId{2});
  lun().reserve_for(77, unknown);
  Node a(lun(), 1, 1);
  a.arbitrate(2, {{Epoch{1}, NodeId{1}}});
  a.run(100);
  ASSERT_TRUE(a.result);
  EXPECT_EQ(a.result->outcome, Outcome::lost);
  EXPECT_EQ(a.result->holder, unknown);
  EXPECT_EQ(lun().holder(), unknown);
  a.arbitrate(6, {{Epoch{1}, NodeId{1}}}, {}, ReservationKey::make(0x1234, 5, NodeId{3}));
  a.run(100);
  EXPECT_EQ(a.result->outcome, Outcome::lost) << "it is another one now";
  a.arbitrate(6, {{Epoch{1}, NodeId{1}}}, {}, a.result->holder);
  a.run(100);
  EXPECT_EQ(a.result->outcome, Outcome::won);
  // The node won before it was replaced, so its superblock decides.
  Node b(lun(), 3, 3);
  b.arbitrate(7, {{Epoch{1}, NodeId{1}}}, {}, ReservationKey::make(0x1234, 6, NodeId{1}));
  b.run(100);
  EXPECT_EQ(b.result->outcome, Outcome::lost);
  EXPECT_TRUE(b.result->holder.is_none());
}

TEST_F(QuorumTest, NominatedKeyWonWithAnotherSetIsNotReplaced) {
  Node a(lun(), 1, 1), b(lun(), 2, 2);
  a.arbitrate(2, {{Epoch{1}, NodeId{1}}});
  a.run(100);
  b.arbitrate(3, {{Epoch{1}, NodeId{1}}, {Epoch{2}, NodeId{1}}});
  b.run(300);
  ASSERT_TRUE(b.result && b.result->outcome == Outcome::lost) << b.result->reason;
  a.run(300);
  EXPECT_TRUE(a.quorum.holding() && !a.quorum.degraded());
  EXPECT_EQ(a.superseded, "");
}

// b nominates a for a common view, while the isolated a wins the same epoch alone. Tries every interleaving
// of their commands.
TEST_F(QuorumTest, OfTwoSetsUnderOneKeyOnlyOneWins) {
  for (int lead = 0; lead < 24; ++lead) {
    format();
    Node a(lun(), 1, 1), b(lun(), 2, 2);
    a.run(5);
    b.run(5);
    a.arbitrate(2, {{Epoch{1}, NodeId{1}}});
    b.arbitrate(3, {{Epoch{1}, NodeId{1}}, {Epoch{2}, NodeId{1}}});
    for (int i = 0; i < lead; ++i) a.step();
    while (b.step() || a.step()) {
    }
    a.run(500);
    b.run(500);
    a.run(500);
    const bool b_won = b.result && b.result->outcome == Outcome::won;
    const bool a_lives = a.quorum.holding() && !a.quorum.degraded() && a.superseded.empty();
    EXPECT_FALSE(b_won && a_lives) << "lead " << lead;
    EXPECT_FALSE(b_won && a.result && a.result->outcome == Outcome::won && a.superseded.empty())
        << "lead " << lead;
  }
}

// A newer view with a wins and ends between a's first read and its next command, and the target then forgets
// its reservations. Node a was never removed, but must not revive its older view.
TEST_F(QuorumTest, AViewThatWonAndEndedMeanwhileIsNotUndone) {
  for (int lead = 0; lead < 24; ++lead) {
    format();
    Node a(lun(), 1, 1), b(lun(), 2, 2);
    a.run(5);
    b.run(5);
    a.arbitrate(2, {{Epoch{1}, NodeId{1}}});
    for (int i = 0; i < lead; ++i) a.step();
    b.arbitrate(3, {{Epoch{1}, NodeId{1}}, {Epoch{2}, NodeId{1}}}, {1});
    b.run(300);
    const bool b_won = b.result && b.result->outcome == Outcome::won;
    b.quorum.resign({}, [] {});
    b.run(100);
    lun().forget_reservations();
    a.run(3000);
    if (b_won) {
      EXPECT_EQ(superblock(lun()).epoch(), 3u) << "lead " << lead;
    }
  }
}

// A node that was paused through the next view finds the LUN reserved. A new node can take it over.
TEST_F(QuorumTest, AnOrderlyEndLeavesTheLunReserved) {
  Node a(lun(), 1, 1), b(lun(), 2, 2), c(lun(), 3, 3);
  a.arbitrate(2, {{Epoch{1}, NodeId{1}}});
  a.run(100);
  b.arbitrate(3, {{Epoch{2}, NodeId{1}}});
  b.run(300);
  ASSERT_TRUE(b.quorum.may_write());
  bool ended = false;
  b.quorum.resign({}, [&] { ended = true; });
  b.run(100);
  ASSERT_TRUE(ended);
  EXPECT_TRUE(superblock(lun()).orderly_shutdown());

  lun().take_attentions(a.nexus);
  LunOp write;
  write.kind = LunOp::Kind::write;
  write.data = std::string(block_bytes, 'x');
  EXPECT_EQ(lun().execute(a.nexus, write).code, ErrorCode::conflict);

  c.arbitrate(4, {{Epoch{3}, NodeId{2}}});
  c.run(300);
  EXPECT_TRUE(c.quorum.may_write());
}

// The superblock of an earlier incarnation lands during an arbitration for the same epoch and key.
TEST_F(QuorumTest, WhatAnEarlierLifeWroteIsNotOurs) {
  int late_writes = 0;
  for (int lead = 0; lead < 24; ++lead) {
    format();
    Node old(lun(), 1, 1, 7), fresh(lun(), 1, 2, 8);
    fresh.run(5);
    old.arbitrate(2, {{Epoch{1}, NodeId{1}}});
    while (old.queue.empty() || old.queue.front().kind != LunOp::Kind::write) ASSERT_TRUE(old.step());
    const LunOp late = old.queue.front();
    fresh.arbitrate(2, {{Epoch{1}, NodeId{1}}});
    for (int i = 0; i < lead; ++i) fresh.step();
    if (fresh.result || !lun().execute(old.nexus, late).ok()) continue;
    ++late_writes;
    fresh.run(300);
    ASSERT_TRUE(fresh.result) << "lead " << lead;
    EXPECT_EQ(fresh.result->outcome, Outcome::lost) << "lead " << lead;
  }
  EXPECT_GT(late_writes, 1);
}

// The copy belongs to one view, and the next view wins during the handover. It must not lose the quorum.
TEST_F(QuorumTest, OnlyTheViewThatIsOnTheNewLunHandsOver) {
  Node a(lun(), 1, 1);
  a.arbitrate(2, {{Epoch{1}, NodeId{1}}});
  a.run(50);
  const ReservationKey copied = a.quorum.key();
  std::optional<Status> done;
  const auto take = [&](const Status& status) { done = status; };
  a.arbitrate(3, {{Epoch{2}, NodeId{1}}});
  a.quorum.hand_over("/dev/second", 7, copied, take);
  a.run(50);
  ASSERT_TRUE(a.result && a.result->outcome == Outcome::won);
  ASSERT_TRUE(done.has_value());
  EXPECT_FALSE(*done);
  EXPECT_EQ(superblock(lun()).moved_to(), "");
  a.quorum.hand_over("/dev/second", 7, a.quorum.key(), take);
  a.run(50);
  EXPECT_TRUE(*done);
  EXPECT_EQ(superblock(lun()).moved_to(), "/dev/second");
}

// A move back to an earlier LUN is cancelled after the copy. A node that knows only that LUN must not form a
// second cluster.
TEST_F(QuorumTest, ACopyCountsWhenTheLunThatItWasMadeOfNamesIt) {
  disk::Superblock copied = sim::formatted_superblock(lun().bytes());
  copied.set_copy_of("/dev/second");
  copied.set_log_id(7);
  disk::Superblock other = sim::formatted_superblock(lun().bytes());
  other.set_moved_to("/dev/first");
  other.set_moved_log_id(6);  // of an earlier copy
  Node a(lun(), 1, 1);
  lun().write_superblock(copied);
  a.arbitrate(2, {{Epoch{1}, NodeId{1}}});
  const auto leads_to = [&](const std::string& device) {
    a.moved_to.clear();
    while (a.moved_to.empty() && !a.result) {
      while (a.moved_to.empty() && a.step()) {
      }
      a.tick(Duration::milliseconds(1));
    }
    EXPECT_EQ(a.moved_to, device);
  };
  leads_to("/dev/second");
  lun().write_superblock(other);
  leads_to("/dev/first");
  lun().write_superblock(copied);
  leads_to("/dev/second");
  other.set_moved_log_id(7);
  lun().write_superblock(other);
  leads_to("/dev/first");
  lun().write_superblock(copied);
  a.run(500);
  ASSERT_TRUE(a.result && a.result->outcome == Outcome::won);
  const disk::Superblock now = superblock(lun());
  EXPECT_EQ(now.copy_of(), "");
  EXPECT_EQ(now.log_id(), 7u);
}

// The owner loses a new arbitration and removes its key, but has not left yet.
TEST_F(QuorumTest, NothingIsWrittenWithoutTheKey) {
  Node a(lun(), 1, 1);
  a.arbitrate(2, {{Epoch{1}, NodeId{1}}});
  a.run(100);
  ASSERT_TRUE(a.quorum.may_write());
  lun().reserve_for(77, ReservationKey::make(0x1234, 9, NodeId{2}));
  a.arbitrate(3, {{Epoch{1}, NodeId{1}}, {Epoch{2}, NodeId{1}}});
  while (!a.result && a.step()) {
  }
  ASSERT_TRUE(a.result && a.result->outcome == Outcome::lost);
  EXPECT_TRUE(a.quorum.holding() && !a.quorum.degraded());
  EXPECT_FALSE(a.quorum.may_write());
  lun().forget_reservations();  // The target would now accept a write.
  lun().take_attentions(a.nexus);
  const std::string before = lun().read_all();
  a.run(1000);
  EXPECT_EQ(lun().read_all(), before);
}

TEST_F(QuorumTest, AQuietLogIsCheckpointedInTheEnd) {
  Node a(lun(), 1, 1);
  a.arbitrate(2, {{Epoch{1}, NodeId{1}}});
  a.run(50);
  const auto store = [&] {
    a.log.checkpoint({}, [](const Status& s) { ASSERT_TRUE(s); });
    a.run(5);
  };
  a.log.recover(superblock(lun()), {}, [](const RecoveredLog& r) { ASSERT_TRUE(r.status); });
  a.run(200);
  store();
  a.tick(log_checkpoint_max);
  EXPECT_FALSE(a.log.wants_checkpoint());  // nothing has changed
  disk::LogBatch batch;
  batch.add_updates()->set_sequence(1);
  a.log.append(2, batch, [](const Status& s) { ASSERT_TRUE(s); });
  a.run(5);
  EXPECT_TRUE(a.log.wants_checkpoint());
  store();
  EXPECT_FALSE(a.log.wants_checkpoint());
}

TEST_F(QuorumTest, LogReplaysWhatWasAppendedAcrossCheckpointsAndRings) {
  Node a(lun(), 1, 1);
  a.arbitrate(2, {{Epoch{1}, NodeId{1}}});
  a.run(50);
  std::optional<RecoveredLog> recovered;
  auto recover = [&](Node& n) {
    recovered.reset();
    n.log.recover(superblock(lun()), {}, [&](const RecoveredLog& r) { recovered = r; });
    n.run(200);
    ASSERT_TRUE(recovered && recovered->status)
        << (recovered ? recovered->status.error().text() : "no answer");
  };
  recover(a);
  EXPECT_TRUE(recovered->updates.empty());
  uint64_t sequence = 0, durable = 0, checkpointed = 0;
  for (int i = 0; i < 4000; ++i) {
    disk::LogBatch batch;
    for (int k = 0; k <= i % 3; ++k) {
      auto* u = batch.add_updates();
      u->set_sequence(++sequence);
      u->set_cause(std::string(1 + (i * 37) % 9000, 'x'));
    }
    uint64_t last = sequence;
    a.log.append(2, batch, [&, last](const Status& s) {
      ASSERT_TRUE(s) << s.error().text();
      durable = last;
    });
    if (i % 4 == 0) a.run(2);
    if (a.log.idle() && a.log.wants_checkpoint()) {
      disk::Checkpoint c;
      c.set_sequence(durable);
      checkpointed = durable;
      a.log.checkpoint(c, [](const Status& s) { ASSERT_TRUE(s); });
      a.run(5);
    }
    if (i % 500 == 499) {
      a.run(50);
      ASSERT_EQ(durable, sequence);
      recover(a);
      EXPECT_EQ(recovered->checkpoint.sequence(), checkpointed);
      ASSERT_EQ(recovered->updates.size(), sequence - checkpointed) << i;
      if (!recovered->updates.empty()) {
        EXPECT_EQ(recovered->updates.back().sequence(), sequence);
      }
    }
  }
  EXPECT_GT(checkpointed, 0u);
}

}  // namespace
}  // namespace holdfast::core
