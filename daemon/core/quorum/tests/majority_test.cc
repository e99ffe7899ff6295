// Runs Majority and MajorityLog with full control over the order of their commands.
#include <gtest/gtest.h>

#include <random>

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
    const LunOp op = *found;
    commands.erase(found);
    LunResult result = devices.at(device_of[op.slot]).execute(static_cast<sim::Nexus>(id), op);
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
  std::deque<LunOp> commands;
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
