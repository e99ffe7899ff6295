// Tests updates alone, with given views and the log on the quorum LUN.
#include "core/update/update_manager.h"

#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "model/lun/record.h"
#include "simulation/immediate_lun.h"

namespace holdfast::core {
namespace {

class Members;

struct Member : private QuorumEvents, private UpdateEvents {
  Member(Members& all, int id, Incarnation incarnation);
  void pass();
  // Asks for a new key; the answer is in `answer`.
  void ask(const std::string& key);
  bool has(const std::string& key) const { return updates.tree().exists(key); }

  Members& all;
  const NodeId id;
  const Incarnation incarnation;
  std::deque<LunOp> orders;
  LunQueue lane;
  QuorumManager quorum;
  LogManager log;
  UpdateManager updates;
  std::optional<Status> answer;
  NodeSet late;

 private:
  void on_arbitrated(const ArbitrationResult&) override {}
  void on_rekey_needed(const std::string&) override {}
  void on_superseded(const std::string&) override {}
  void on_head_read() override {}
  void on_device_replaced(const std::string&) override {}
  void send_peers(NodeSet to, wire::Peer& message) override;
  void on_committed_update(wire::Update, std::vector<ChangeNotice>) override {}
  void on_tree_replaced() override {}
  void on_recovered(Instant) override {}
  void on_members_late(NodeSet members) override { late = members; }
  void on_log_trouble(const std::string& reason) override { ADD_FAILURE() << reason; }
  void on_replica_broken(const std::string& reason) override { ADD_FAILURE() << reason; }
  void trace_update(const std::string&) override {}
  uint64_t wall_ms() const override { return 0; }
};

class Members {
 public:
  Members() : lun(40 * 1024 * 1024), superblock(sim::formatted_superblock(lun.bytes())) {
    lun.write_superblock(superblock);
    disk::Checkpoint empty;
    empty.set_generation(1);
    lun.write(checkpoint_offset_bytes, encode_checkpoint(empty));
    for (int id = 1; id <= 3; ++id)
      members.push_back(std::make_unique<Member>(*this, id, Incarnation{static_cast<uint64_t>(id)}));
    run(Duration::milliseconds(100));
  }
  Member& operator[](int id) { return *members[static_cast<size_t>(id - 1)]; }

  // The first node is the quorum owner. Nodes outside the view are dead.
  void announce(const std::vector<uint64_t>& ids) {
    View view;
    view.epoch = Epoch{++epoch};
    view.owner = NodeId{ids.front()};
    for (uint64_t id : ids) view.members[NodeId{id}] = members[id - 1]->incarnation;
    alive = view.set();
    sent.clear();
    for (NodeId id : alive)
      (*this)[static_cast<int>(id.value)].updates.on_view(view, id == view.owner ? &superblock : nullptr,
                                                          now);
  }
  void install(const std::vector<uint64_t>& ids) {
    announce(ids);
    run(Duration::milliseconds(200));
    for (NodeId id : alive) EXPECT_TRUE((*this)[static_cast<int>(id.value)].updates.ready()) << id.value;
  }
  void run(Duration d) {
    for (const Instant end = now + d; now < end;) {
      now = now + Duration::milliseconds(1);
      for (auto& message : std::exchange(sent, {}))
        if (alive.contains(message.to) && !deaf.contains(message.to))
          (*this)[static_cast<int>(message.to.value)].updates.on_message(message.from,
                                                                         std::move(message.peer), now);
      for (auto& member : members) member->pass();
    }
  }

  struct Sent {
    NodeId from, to;
    wire::Peer peer;
  };
  sim::ImmediateLun lun;
  disk::Superblock superblock;
  std::vector<std::unique_ptr<Member>> members;
  std::vector<Sent> sent;
  NodeSet alive, deaf;
  uint64_t epoch = 1;
  bool lun_stands_still = false;
  Instant now{1'000'000'000};
};

Member::Member(Members& all, int number, Incarnation incarnation)
    : all(all),
      id{static_cast<uint64_t>(number)},
      incarnation(incarnation),
      lane([this](LunOp op) { orders.push_back(std::move(op)); }),
      quorum({.cluster_id = "c1", .tag = 7, .self = id, .incarnation = incarnation}, lane, *this),
      log(lane),
      updates(id, incarnation, log, *this) {
  lane.set_now(all.now);
  quorum.start(all.now);
}

void Member::pass() {
  lane.set_now(all.now);
  quorum.set_now(all.now);
  updates.set_now(all.now);
  while (!orders.empty() && !all.lun_stands_still) {
    const LunOp op = std::move(orders.front());
    orders.pop_front();
    lane.on_result(all.lun.execute(static_cast<int>(id.value), op), all.now);
  }
  if (!all.lun_stands_still) lane.on_time(all.now);
  quorum.on_time(all.now);
  updates.on_time(all.now);
}

void Member::send_peers(NodeSet to, wire::Peer& message) {
  message.set_epoch(all.epoch);
  for (NodeId node : to) all.sent.push_back({id, node, message});
}

void Member::ask(const std::string& key) {
  answer.reset();
  updates.submit(Edit().require_absent(key).create(key).done(), "test", all.now,
                 [this](const Status& status, Sequence) { answer = status; });
}

const Duration soon = Duration::milliseconds(100);

TEST(Updates, RepliesWhenAllMembersHaveTheUpdate) {
  Members members;
  members.install({1, 2, 3});
  members[3].ask("apps");
  members.run(soon);
  ASSERT_TRUE(members[3].answer && *members[3].answer);
  for (int id : {1, 2, 3}) EXPECT_TRUE(members[id].has("apps")) << id;
  EXPECT_EQ(members[1].updates.tree().digest(), members[2].updates.tree().digest());
}

TEST(Updates, NothingIsAnsweredBeforeTheLogHasIt) {
  Members members;
  members.install({1, 2, 3});
  members.lun_stands_still = true;
  members[2].ask("apps");
  members.run(soon);
  EXPECT_FALSE(members[2].answer);
  EXPECT_FALSE(members[2].has("apps"));
  members.lun_stands_still = false;
  members.run(soon);
  EXPECT_TRUE(members[2].answer && *members[2].answer);
}

TEST(Updates, WhatHasChangedMeanwhileIsRefused) {
  Members members;
  members.install({1, 2, 3});
  members[2].ask("apps");
  members[3].ask("apps");
  members.run(soon);
  ASSERT_TRUE(members[2].answer && members[3].answer);
  EXPECT_NE(members[2].answer->has_value(), members[3].answer->has_value());
}

TEST(Updates, AMemberThatDoesNotAcknowledgeIsNamed) {
  Members members;
  members.install({1, 2, 3});
  members.deaf.add(NodeId{3});
  members[2].ask("apps");
  members.run(Timing{}.update_timeout + soon);
  EXPECT_FALSE(members[2].answer);
  EXPECT_EQ(members[1].late, NodeSet::of(NodeId{3}));
}

// The owner dies during an update. A member that has it completes it in the next view, where the caller gets
// its answer.
TEST(Updates, AReceivedUpdateSurvivesItsOwner) {
  Members members;
  members.install({1, 2, 3});
  members.lun_stands_still = true;  // ordered, and not committed
  members[3].ask("apps");
  members.run(soon);
  ASSERT_FALSE(members[3].answer);
  members.lun_stands_still = false;
  members[1].orders.clear();
  members.install({2, 3});
  members.run(soon);
  EXPECT_TRUE(members[3].answer && *members[3].answer);
  for (int id : {2, 3}) EXPECT_TRUE(members[id].has("apps")) << id;
}

// Both requests have the number 1. The recovery commits the first, so the second must be refused.
TEST(Updates, ARestartedNodeDoesNotGetTheAnswerOfItsEarlierIncarnation) {
  Members members;
  members.install({1, 2, 3});
  members.deaf.add(NodeId{3});
  members[3].ask("apps");
  members.run(soon);
  members.deaf = {};
  members.members[2] = std::make_unique<Member>(members, 3, Incarnation{4});
  members.announce({1, 2, 3});
  members[3].ask("apps");
  members.run(soon);
  ASSERT_TRUE(members[3].answer && members[3].has("apps"));
  EXPECT_FALSE(members[3].answer->has_value());
}

TEST(Updates, ABulkTransactionTakesAStepForEachStage) {
  Members members;
  members.install({1, 2, 3});
  const Duration step = Duration::milliseconds(1);
  UpdateManager& locker = members[1].updates;
  locker.set_bulk_items(1);
  members[1].ask("apps");
  EXPECT_EQ(locker.ordered_total(), 0u);
  EXPECT_LE(locker.next_deadline(), members.now);
  members.run(step);
  EXPECT_EQ(locker.ordered_total(), 1u);
  EXPECT_TRUE(members.sent.empty());
  members.run(step);
  EXPECT_EQ(members.sent.size(), 2u);
  members.run(soon);
  EXPECT_TRUE(members[1].answer && *members[1].answer);
  EXPECT_EQ(locker.next_deadline(), Instant::infinite());
}

TEST(Updates, WhoComesBackGetsWhatItMissed) {
  Members members;
  members.install({1, 2, 3});
  members.install({1, 2});
  members[2].ask("apps");
  members.run(soon);
  ASSERT_TRUE(members[2].answer && *members[2].answer);
  EXPECT_FALSE(members[3].has("apps"));
  members.install({1, 2, 3});
  EXPECT_TRUE(members[3].has("apps"));
}

}  // namespace
}  // namespace holdfast::core
