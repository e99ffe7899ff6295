// Runs Majority and MajorityLog with full control over the order of their commands.
#include <gtest/gtest.h>

#include <random>
#include <utility>

#include "base/crc32c.h"
#include "core/log/majority_log.h"
#include "core/quorum/majority.h"
#include "simulation/immediate_lun.h"

namespace holdfast::core::majority_test {

// A device is named by one letter, which is also its id.
disk::WitnessSet set_of(const std::string& current, const std::string& next = "") {
  disk::WitnessSet set;
  const auto fill = [](disk::Witness* witness, char name) {
    witness->set_id(static_cast<unsigned char>(name));
    witness->set_device({name});
  };
  for (const char name : current) fill(set.add_current(), name);
  for (const char name : next) fill(set.add_next(), name);
  return set;
}

struct Devices : std::map<char, sim::ImmediateLun> {
  Devices() {
    for (const char name : std::string("abcdef")) {
      auto& lun = try_emplace(name, quorum_lun_bytes_min, true).first->second;
      disk::Superblock superblock = sim::formatted_superblock(lun.bytes());
      *superblock.mutable_witnesses() = set_of("abc");
      superblock.set_witness_id(static_cast<unsigned char>(name));
      superblock.set_ballot(1);
      superblock.set_promised(1);
      superblock.set_checkpoint_size_bytes(16 * block_bytes);
      lun.write_superblock(superblock);
      lun.write(checkpoint_offset_bytes, encode_checkpoint(first_checkpoint({}, 1)));
    }
  }
  disk::Superblock superblock(char name) const {
    return decode_superblocks(at(name).read(0, head_bytes)).superblock;
  }
};

struct Owner final : LogSource {
  Owner(Devices& all, uint64_t node) : devices(all), id(node) { tick({}); }

  void tick(Duration passed) {
    now = now + passed;
    first.set_now(now);
    pool.set_now(now);
    majority.on_time(now);
    log.on_time();
  }
  // Executes the oldest command for one of the devices. Returns false if there is no such command.
  bool step(const std::string& reachable, bool loses_reply = false) {
    const auto found = std::find_if(commands.begin(), commands.end(), [&](const LunOp& op) {
      return reachable.find(device_of[op.slot]) != std::string::npos;
    });
    if (found == commands.end()) return false;
    const LunOp op = std::move(*found);
    commands.erase(found);
    if (op.kind == LunOp::Kind::write) writes[device_of[op.slot]].push_back(op);
    LunResult result = devices.at(device_of[op.slot]).execute(static_cast<sim::Nexus>(id), op);
    if (device_of[op.slot] == 'c') result.open_count = open_count;
    if (loses_reply) result.code = ErrorCode::timeout;
    LunQueue* queue = pool.queue_of(result);
    (queue == nullptr ? first : *queue).on_result(std::move(result), now);
    tick({});
    return true;
  }
  void run(const std::string& reachable, int ms = 50) {
    for (int i = 0; i < ms; i += 10) {
      tick(Duration::milliseconds(10));
      while (step(reachable)) {
      }
    }
  }
  // Each write takes `write_ms`, and the other commands take no time.
  void run_slowly(const std::string& reachable, int write_ms, const std::function<bool()>& is_done) {
    while (!is_done()) {
      const auto is_quick = [&](const LunOp& op) {
        return op.kind != LunOp::Kind::write && reachable.find(device_of[op.slot]) != std::string::npos;
      };
      if (const auto quick = std::ranges::find_if(commands, is_quick); quick != commands.end()) {
        step({device_of[quick->slot]});
        continue;
      }
      tick(Duration::milliseconds(write_ms));
      for (const char device : reachable) step({device});
    }
  }
  // Claims the quorum as the successor of the newest superblock that this node knows.
  void arbitrate(std::optional<Majority::SetChange> change = {}, Instant still_since = {}) {
    const disk::Superblock& last = pool.newest();
    epoch = std::max(epoch, last.epoch()) + 1;
    ArbitrationRequest request;
    request.view.set_epoch(epoch);
    request.view.add_members()->set_node(static_cast<uint32_t>(id));
    request.view.mutable_members(0)->set_incarnation(id);
    request.predecessors = {{Epoch{last.epoch()}, NodeId{last.holder()}}};
    request.still_since = still_since;
    request.time_limit = Duration::seconds(5);
    request.yield_max = disk_heartbeat_yield_max({});
    is_arbitrating = true;
    has_won = false;
    majority.arbitrate(request, std::move(change), now);
  }
  void win(const std::string& reachable) {
    run(reachable);
    arbitrate();
    run(reachable, 1000);
    ASSERT_TRUE(has_won);
  }
  void change_set(const disk::WitnessSet& set) {
    pool.set_candidates(all_witnesses(set));
    arbitrate(Majority::SetChange{pool.newest().ballot(), set});
  }

  void recover(const std::string& reachable) {
    win(reachable);
    log.recover(pool.newest(), {.thorough = true}, [this](const RecoveredLog& found) {
      ASSERT_TRUE(found.status);
      committed = found.checkpoint.sequence();
      pending = found.updates;
    });
    run(reachable);
    ASSERT_TRUE(log.ready());
  }
  // Without a cause, appends the record that starts the epoch.
  void append(const std::string& cause = "") {
    disk::LogBatch batch;
    batch.set_epoch_start(cause.empty());
    if (!cause.empty()) {
      wire::Update& update = pending.emplace_back();
      update.set_sequence(log.last_sequence() + 1);
      update.set_cause(cause);
      *batch.add_updates() = update;
    }
    log.append(epoch, batch, [](const Status& status) { EXPECT_TRUE(status); });
  }
  WitnessLog::Checkpoint logged_state(uint64_t known) const override {
    disk::Checkpoint state;
    state.set_sequence(std::max(committed, known));
    for (const auto& update : pending)
      if (update.sequence() > known) *state.add_pending() = update;
    return {state, std::make_shared<const std::string>()};
  }
  std::vector<StoredFile> files_after(uint64_t) const override { return files; }
  Lineage lineage_until(uint64_t sequence) const override { return {{}, std::max(committed, sequence)}; }

  Devices& devices;
  const uint64_t id;
  Instant now{1'000'000'000};
  uint64_t open_count = 1;  // of 'c', which is a file witness
  std::deque<LunOp> commands;
  std::map<char, std::vector<LunOp>> writes;  // that were executed
  std::map<uint8_t, char> device_of{{first_slot, 'a'}};
  const std::function<void(LunOp)> issue = [this](LunOp op) {
    if (!op.device.empty()) device_of[op.slot] = std::exchange(op.device, "")[0];
    commands.push_back(std::move(op));
  };
  LunQueue first{issue};
  WitnessPool pool{"c1", first, {"a", {"b", "c"}, issue}};
  Majority majority{pool, 0x1234, NodeId{id}, Incarnation{id}, [this](const ArbitrationResult& result) {
                      is_arbitrating = false;
                      has_won = result.outcome == ArbitrationResult::Outcome::won;
                    }};
  MajorityLog log{pool, *this, [] { return true; }};
  uint64_t epoch = 0, committed = 0;
  bool is_arbitrating = false, has_won = false;
  std::vector<wire::Update> pending;
  std::vector<StoredFile> files;
};

TEST(Majority, EachWinnerDescendsFromTheEarlierWinners) {
  using ViewId = std::pair<uint64_t, uint64_t>;  // epoch and owner
  size_t wins = 0;
  for (unsigned seed = 0; seed < 50; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    Devices devices;
    std::optional<Owner> owners[3];
    uint64_t last_id = 1;
    std::map<ViewId, ViewId> parents;
    std::map<uint64_t, ViewId> ballots;
    std::set<ViewId> winners;
    for (int turn = 0; turn < 200; ++turn) {
      auto& owner = owners[random() % 3];
      if (!owner || random() % 30 == 0) owner.emplace(devices, ++last_id);
      if (const auto last = owner->pool.newest();
          last.has_witnesses() && !owner->is_arbitrating && random() % 2 == 0) {
        owner->arbitrate();
        parents[{owner->epoch, owner->id}] = {last.epoch(), last.holder()};
      }
      std::string reachable = "abc";
      reachable.erase(random() % 3, 1);
      if (random() % 50 == 0) devices.at(reachable[0]).forget_reservations();
      for (auto steps = random() % 30; steps > 0; --steps)
        if (!owner->step(reachable, random() % 100 == 0)) owner->tick(Duration::milliseconds(200));
      if (owner->has_won) winners.insert({owner->epoch, owner->id});
      const auto& newest = owner->pool.newest();
      const ViewId view{newest.epoch(), newest.holder()};
      ASSERT_EQ(ballots.try_emplace(newest.ballot(), view).first->second, view) << "W1";
    }
    wins += winners.size();
    if (winners.empty()) continue;
    for (ViewId view = *winners.rbegin(); parents.contains(view); view = parents[view]) winners.erase(view);
    ASSERT_TRUE(winners.empty()) << "a later view ignores epoch " << winners.begin()->first;
  }
  EXPECT_GT(wins, 150U);
}

TEST(Majority, AnEqualPromiseDoesNotCount) {
  Devices devices;
  Owner slow(devices, 2), quick(devices, 3);
  slow.run("ab");
  quick.run("bc");
  slow.arbitrate();
  quick.arbitrate();
  while (slow.pool.highest_promise() == 1) ASSERT_TRUE(slow.step("ab"));
  while (quick.pool.newest().ballot() == 1)
    if (!quick.step("bc")) quick.tick(Duration::milliseconds(100));
  slow.run("ab", 1000);
  ASSERT_TRUE(slow.has_won);
  EXPECT_GT(slow.pool.newest().ballot(), quick.pool.newest().ballot());
}

TEST(Majority, TheHigherEpochOfALoserDoesNotOutrankTheWinner) {
  Devices devices;
  Owner loser(devices, 2), winner(devices, 3), late(devices, 4);
  loser.run("ab");
  loser.epoch = 9;
  loser.arbitrate();
  while (loser.pool.newest().ballot() == 1) ASSERT_TRUE(loser.step("ab"));
  loser.run("a");
  late.run("ab");
  winner.win("bc");
  late.arbitrate();
  late.run("ab", 1000);
  EXPECT_FALSE(late.is_arbitrating || late.has_won);
}

TEST(Majority, AReplacedOwnerNeitherVotesAgainNorProvesItsOwnership) {
  Devices devices;
  Owner old(devices, 2), next(devices, 3);
  old.win("abc");
  next.win("bc");
  const Instant replaced_at = old.now;
  old.run("abc", 10'000);
  EXPECT_EQ(devices.superblock('b').holder(), 3U);
  EXPECT_LE(old.majority.proven_at(), replaced_at);
}

TEST(Majority, TheOwnerRetakesTheWitnessOfALoser) {
  Devices devices;
  Owner owner(devices, 2);
  devices.at('c').reserve_for(50, ReservationKey::make(0x1234, 9, NodeId{5}));
  owner.win("ab");
  owner.run("abc", 4000);
  EXPECT_EQ(devices.superblock('c').holder(), 2U);
}

TEST(Majority, FormingFailsIfASilentWitnessShowsALiveOwner) {
  Devices devices;
  Owner owner(devices, 2), former(devices, 3);
  owner.win("abc");
  former.run("bc");
  owner.run("ab", 1000);
  former.run("c", 1000);
  former.arbitrate({}, former.pool.observation()->changed_at);
  former.run("bc", 1000);
  EXPECT_FALSE(former.is_arbitrating || former.has_won);
}

TEST(Majority, EachStepOfAChangeNeedsBothSets) {
  for (const char* one_set : {"abcd", "cdef"}) {
    Devices devices;
    Owner owner(devices, 2);
    owner.win("abc");
    for (const auto& set : {set_of("abc", "def"), set_of("def")}) {
      const uint64_t ballot = owner.pool.newest().ballot();
      owner.change_set(set);
      owner.run(one_set, 100);
      EXPECT_EQ(owner.pool.newest().ballot(), ballot) << one_set;
      owner.run("abcdef", 1000);
      ASSERT_TRUE(owner.has_won);
    }
    Owner absent(devices, 3);
    absent.win("ade");
  }
}

TEST(Majority, TheOwnerNoticesARollbackThatKeepsItsSession) {
  Devices devices;
  Owner owner(devices, 2);
  owner.win("abc");
  const std::string snapshot = devices.at('c').read(0, head_bytes);
  owner.run("abc", 500);
  devices.at('c').write(0, snapshot);
  owner.run("abc", 500);
  EXPECT_TRUE(owner.pool.has_gone_back('c'));
}

TEST(Majority, AWinTakesTwoWritesAndTheSecondCopyFollowsAlone) {
  Devices devices;
  for (const uint64_t node : {2U, 3U}) {
    Owner owner(devices, node);
    owner.run("ab");
    owner.arbitrate();
    owner.run_slowly("ab", 200, [&] { return owner.has_won; });
    EXPECT_EQ(owner.writes['a'].size(), 2U);
    const std::string head = devices.at('a').read(0, head_bytes);
    EXPECT_EQ(decode_disk_heartbeat(head.data() + disk_heartbeat_offset_bytes)->node, NodeId{node});
    EXPECT_NE(decode_superblock(head.data())->holder(), node);
    owner.run("ab", 1000);
    EXPECT_EQ(decode_superblock(devices.at('a').read(0, block_bytes).data())->holder(), node);
    for (const LunOp& write : owner.writes['a'])
      EXPECT_TRUE(write.offset_bytes != 0 || write.data.size() == block_bytes);
  }
}

// Each arbitration stops after another number of writes, so that the next finds the copies in each state.
TEST(Majority, ATornWriteLeavesTheLastPromiseAndTheLastVote) {
  Devices devices;
  std::mt19937 random(1);
  for (uint64_t node = 2; node < 60; ++node) {
    Owner owner(devices, node);
    owner.run("abc");
    owner.arbitrate();
    for (const size_t count = 1 + random() % 6; owner.writes['a'].size() < count;) {
      std::string head = devices.at('a').read(0, head_bytes);
      const disk::Superblock before = decode_superblocks(head).superblock;
      const size_t done = owner.writes['a'].size();
      if (!owner.step("abc")) owner.tick(Duration::milliseconds(100));
      if (owner.writes['a'].size() == done) continue;
      const LunOp& write = owner.writes['a'].back();
      head.replace(write.offset_bytes, write.data.size(), write.data.size(), 'x');
      const disk::Superblock left = decode_superblocks(head).superblock;
      ASSERT_EQ(std::pair(left.ballot(), left.promised()), std::pair(before.ballot(), before.promised()));
    }
  }
}

TEST(Majority, DiskHeartbeatsYieldToTheRecoveryForOneSecond) {
  Devices devices;
  Owner owner(devices, 2);
  owner.run("ab");
  owner.arbitrate();
  owner.run_slowly("ab", 250, [&] { return owner.has_won; });
  const Instant won_at = owner.now, proven_at = owner.majority.proven_at();
  owner.log.recover(owner.pool.newest(), {}, [&](const RecoveredLog&) { owner.append(); });
  owner.tick({});
  size_t records = 1;
  while (owner.majority.proven_at() == proven_at) {
    ASSERT_LT(owner.now - won_at, Duration::seconds(2));
    owner.run_slowly("ab", 250, [&] { return owner.log.is_current('b') && owner.log.idle(); });
    if (owner.now - won_at <= Duration::seconds(1)) {
      EXPECT_EQ(owner.writes['a'].size(), 2 + records);
    }
    owner.append("next");
    ++records;
  }
  EXPECT_GT(records, 4U);
}

struct MajorityIdle : testing::Test {
  MajorityIdle() {
    owner.recover("abc");
    owner.append();
    owner.majority.allow_idle_until(Instant::infinite());
    owner.run("abc", 3000);
  }
  size_t writes_within(int ms) {
    owner.writes.clear();
    owner.run("abc", ms);
    return owner.writes['c'].size();
  }

  Devices devices;
  Owner owner{devices, 2};
};

TEST_F(MajorityIdle, WritesEveryFifteenSecondsWhileAllNodesAreInContact) {
  EXPECT_EQ(writes_within(62'000), 4U);
  owner.majority.allow_idle_until(owner.now + Duration::milliseconds(5));
  EXPECT_LE(owner.majority.next_deadline(), owner.now + Duration::milliseconds(5));
  EXPECT_EQ(writes_within(10), 1U);
  EXPECT_EQ(writes_within(1000), 5U);
}

TEST_F(MajorityIdle, ResumesForANewSession) {
  for (int i = 0; i < 5; ++i) {
    owner.run("abc", 3100);
    ++owner.open_count;
    EXPECT_GT(writes_within(500), 0U);
    EXPECT_FALSE(owner.writes['a'].empty());
  }
  owner.run("abc", 3000);
  EXPECT_EQ(writes_within(2000), 0U);
  EXPECT_EQ(owner.writes['a'].size(), 4U) << "a LUN does not report sessions";
}

TEST_F(MajorityIdle, ResumesInARegroup) {
  owner.majority.on_regroup();
  EXPECT_EQ(writes_within(1000), 5U);
}

TEST_F(MajorityIdle, MarksAnUpdateThatBecomesDurableLate) {
  owner.append("slow");
  owner.run("c", 5000);
  owner.run("abc", 250);
  const std::string block = devices.at('c').read(disk_heartbeat_offset_bytes, block_bytes);
  EXPECT_EQ(decode_disk_heartbeat(block.data())->logged, 1U);
}

TEST_F(MajorityIdle, EveryNodeNoticesTheRollbackOfAnUpdate) {
  Owner member(devices, 3);
  const auto run_both = [&](int ms) {
    for (int i = 0; i < ms; i += 10)
      for (Owner* node : {&owner, &member}) node->run("abc", 10);
  };
  run_both(1000);
  const std::string snapshot = devices.at('c').read(0, head_bytes);
  owner.append("lost");
  run_both(5000);
  devices.at('c').write(0, snapshot);
  run_both(500);
  EXPECT_TRUE(owner.pool.has_gone_back('c'));
  EXPECT_TRUE(member.pool.has_gone_back('c'));
}

TEST(Majority, AChangeAppliesOnlyToTheSuperblockOfItsView) {
  Devices devices;
  Owner owner(devices, 2);
  owner.win("abc");
  const Majority::SetChange change{owner.pool.newest().ballot(), set_of("abc", "a")};
  owner.win("abc");
  owner.arbitrate(change);
  owner.run("abc");
  ASSERT_TRUE(owner.has_won);
  EXPECT_TRUE(owner.pool.newest().witnesses().next().empty());
}

TEST(MajorityLog, ALaterEpochOutranksALongerLog) {
  Devices devices;
  Owner first(devices, 2), second(devices, 3), third(devices, 4);
  first.recover("abc");
  first.append();
  first.run("abc");
  first.append("never acknowledged");
  first.append("never acknowledged");
  first.run("a");
  EXPECT_FALSE(first.log.idle());
  second.recover("bc");
  second.append();
  second.append("acknowledged");
  second.run("bc");
  third.recover("ab");
  ASSERT_EQ(third.pending.size(), 1U);
  EXPECT_EQ(third.pending[0].cause(), "acknowledged");
}

// No witness has marked the update yet, so W17 cannot notice its loss.
class MajorityLogWithUnmarkedUpdate : public testing::Test {
 protected:
  void SetUp() override {
    first_.recover("bc");
    first_.append();
    first_.append("acknowledged");
    first_.run("bc");
    ASSERT_TRUE(first_.log.idle());
    second_.win("ab");
  }
  // Lasts longer than the wait for all witnesses (W16).
  void recover_from(const std::string& reachable) {
    second_.log.recover(second_.pool.newest(), {.thorough = true}, [](const RecoveredLog&) {});
    second_.run(reachable, 6000);
  }

  Devices devices_;
  Owner first_{devices_, 2}, second_{devices_, 3};
};

TEST_F(MajorityLogWithUnmarkedUpdate, OneLogIsNotAdopted) {
  recover_from("a");
  EXPECT_FALSE(second_.log.ready());
}

TEST_F(MajorityLogWithUnmarkedUpdate, ADamagedLogDoesNotCount) {
  for (const uint64_t slot : {0, 1})
    devices_.at('b').write(checkpoint_offset_bytes + slot * 16 * block_bytes, std::string(block_bytes, 'x'));
  recover_from("ab");
  EXPECT_FALSE(second_.log.ready());
}

TEST_F(MajorityLogWithUnmarkedUpdate, TwoIntactLogsHaveTheUpdate) {
  recover_from("ab");
  ASSERT_TRUE(second_.log.ready());
  EXPECT_EQ(second_.log.last_sequence(), 1U);
}

// The larger update does not fit into a checkpoint slot.
TEST(MajorityLog, ACrashAtAnyStepOfCatchingUpLosesNothing) {
  for (const size_t bytes : {size_t{10}, 20 * block_bytes})
    for (int steps = 0; steps < 5; ++steps) {
      Devices devices;
      Owner first(devices, 2), second(devices, 3), third(devices, 4);
      first.recover("ab");
      first.append();
      first.append(std::string(bytes, 'x'));
      first.run("ab");
      second.recover("bc");
      second.append();
      second.tick({});
      for (int i = 0; i < steps; ++i) second.step("c");
      EXPECT_TRUE(steps < 4 || second.log.is_current('c'));
      third.recover("ac");
      ASSERT_EQ(third.pending.size(), 1U) << bytes << " bytes, " << steps << " steps";
    }
}

TEST(MajorityLog, AWitnessWithAPartOfLargePendingUpdatesCatchesUp) {
  Devices devices;
  Owner first(devices, 2), second(devices, 3);
  first.recover("ab");
  first.append();
  for (const char* reachable : {"ab", "a"}) {
    first.append(std::string(20 * block_bytes, 'x'));
    first.run(reachable);
  }
  second.recover("ab");
  second.append();
  second.run("ab");
  EXPECT_TRUE(second.log.idle());
  EXPECT_EQ(second.log.last_sequence(), 2U);
}

TEST(MajorityLog, AWitnessGetsAMissedFileBeforeTheUpdateThatNamesIt) {
  Devices devices;
  Owner owner(devices, 2);
  owner.recover("ab");
  owner.append();
  owner.run("ab");
  const std::string content(3 * log_read_bytes_max + 5, 'f');
  const uint64_t offset = log_offset_bytes + log_bytes_min;
  bool is_stored = false;
  owner.log.write_file(offset, content, [&](const Status& status) { is_stored = status.has_value(); });
  owner.run("ab");
  ASSERT_TRUE(is_stored);
  owner.run("abc");
  owner.files = {{{offset, content.size()}, crc32c(content.data(), content.size())}};
  owner.append("names the file");
  while (!owner.log.idle()) ASSERT_TRUE(owner.step("bc"));
  EXPECT_TRUE(devices.at('c').read(offset, content.size()) == content);
}

}  // namespace holdfast::core::majority_test
