#include <gtest/gtest.h>

#include <deque>

#include "base/crc32c.h"
#include "core/checkpoint/checkpoint_manager.h"
#include "model/lun/layout.h"
#include "model/properties/fields.h"

namespace holdfast::core {
namespace {

constexpr uint64_t region_at = 1 << 20, region_size = 1 << 20;

// One node that is both the owner and the locker, with a LUN that can fail.
class Host : public CheckpointHost {
 public:
  Tree tree;
  uint64_t sequence = 0;
  std::string lun = std::string(region_at + region_size, '\0');
  std::deque<LunOp> ops;
  std::vector<FileOrder> orders;
  std::vector<std::string> trouble;
  bool writable = true, reachable = true;
  int changes = 0;
  LunQueue lane{[this](LunOp op) { ops.push_back(std::move(op)); }};

  Host() {
    commit(Edit()
               .set("groups/web", "Owner", uint64_t{1})
               .set("groups/web", "Generation", uint64_t{3})
               .set("resources/app", "Group", "web")
               .set("resources/app", "CheckpointFiles", std::vector<std::string>{"/etc/app"})
               .set("resources/app", "CheckpointKeep", uint64_t{2}));
  }
  void commit(const Edit& edit) { tree.apply(edit.done(), Sequence{++sequence}); }
  // Executes at most `last` pending operations.
  void work(int last = 1000) {
    while (!ops.empty() && last-- > 0) {
      const LunOp op = std::move(ops.front());
      ops.pop_front();
      LunResult r;
      r.token = op.token;
      if (!reachable && op.kind != LunOp::Kind::close)
        r.code = ErrorCode::unreachable, r.message = "no answer";
      if (r.ok() && op.kind == LunOp::Kind::write) lun.replace(op.offset_bytes, op.data.size(), op.data);
      if (r.ok() && op.kind == LunOp::Kind::read) r.data = lun.substr(op.offset_bytes, op.size_bytes);
      if (op.kind == LunOp::Kind::open) r.lun_bytes = lun.size();
      lane.on_result(r, Instant{1});
    }
  }
  const Tree& database() const override { return tree; }
  NodeId self() const override { return NodeId{1}; }
  NodeSet members() const override { return NodeSet::of(NodeId{1}); }
  bool is_locker() const override { return true; }
  bool ready() const override { return true; }
  uint64_t wall_time_ms() const override { return 1; }
  bool may_write_lun() const override { return writable; }
  Extent file_region() const override { return {region_at, region_size}; }
  void propose(const Transaction& t, std::string, std::function<void(const Status&)> done) override {
    const Status legal = tree.check(t);
    if (legal) tree.apply(t, Sequence{++sequence});
    done(legal);
  }
  void event(std::string, std::string, std::string, std::string value, std::string cause) override {
    if (value == "trouble") trouble.push_back(cause);
  }
  void send_to_locker(const wire::CheckpointPut&) override { FAIL(); }
  void order_files(FileOrder order) override { orders.push_back(std::move(order)); }
  void files_changed() override { ++changes; }
};

class Checkpoints : public testing::Test {
 protected:
  Host host;
  CheckpointManager manager{host, host.lane, Incarnation{1000}};
  Instant now{1'000'000'000};

  // Runs the resource, and stops it with `content` in its files.
  void run_once(const std::string& content) {
    manager.used("app", true, now);
    manager.used("app", false, now);
    manager.on_captured({"app", host.orders.back().token, true, content, 1, "", {"/etc/app"}, ""}, now);
    host.work();
    pass(Duration::seconds(6));
  }
  void pass(Duration time) {
    now = now + time;
    manager.on_time(now);
    host.work();
    manager.on_time(now);
  }
  // Starts the resource as the executor does, and returns its restored files.
  std::string start() {
    host.orders.clear();
    EXPECT_FALSE(manager.may_start("app", now));
    host.work();
    if (host.orders.empty()) return "";
    EXPECT_EQ(host.orders.back().kind, FileOrder::Kind::restore);
    manager.on_restored({"app", host.orders.back().token, "", ""}, now);
    EXPECT_TRUE(manager.may_start("app", now));
    return host.orders.back().data;
  }
};

TEST_F(Checkpoints, FilesComeBackAsTheyWereLeft) {
  EXPECT_TRUE(manager.may_start("app", now)) << "nothing was ever kept";
  run_once("first");
  EXPECT_TRUE(manager.may_leave("app"));
  EXPECT_EQ(start(), "first");
  const std::string large(700'000, 'x');
  run_once(large);
  EXPECT_EQ(start(), large);
  run_once("third");
  EXPECT_EQ(versions_of(host.tree, "app").size(), 2u) << "CheckpointKeep";
}

TEST_F(Checkpoints, ANewResourceInheritsNothingFromItsName) {
  run_once("first");
  const uint64_t lineage = version_of(host.tree, "app", 0)->lineage;
  manager.used("app", true, now);
  manager.on_captured({"app", host.orders.back().token, false, "late", 1, "", {"/etc/app"}, ""}, now);
  host.commit(Edit().remove("resources/app/Checkpoints"));
  manager.deleted("app");
  host.work();
  EXPECT_FALSE(version_of(host.tree, "app", 0)) << "the capture belongs to the deleted resource";
  run_once("second");
  EXPECT_NE(version_of(host.tree, "app", 0)->lineage, lineage);
}

TEST_F(Checkpoints, ACaptureOfARemovedPathIsNotStored) {
  manager.used("app", true, now);
  manager.used("app", false, now);
  manager.on_captured({"app", host.orders.back().token, true, "old", 1, "", {"/etc/app"}, ""}, now);
  host.commit(Edit().set("resources/app", "CheckpointFiles", std::vector<std::string>{"/etc/other"}));
  manager.look_again();
  pass(Duration::milliseconds(1));
  EXPECT_FALSE(version_of(host.tree, "app", 0));
  EXPECT_TRUE(manager.may_leave("app"));
}

TEST_F(Checkpoints, ARunningResourceWithoutAVersionCausesAWarning) {
  EXPECT_EQ(unsaved_warning(host.tree, "app", 3), "");
  host.commit(
      Edit().set("resources/app", "State", uint64_t{2}).set("resources/app", "StateGeneration", uint64_t{3}));
  EXPECT_NE(unsaved_warning(host.tree, "app", 3).find("no version"), std::string::npos);
  run_once("first");
  EXPECT_EQ(unsaved_warning(host.tree, "app", 3), "");
}

TEST_F(Checkpoints, ARestoreThatFailedIsTriedAgainWhenNothingElseHappens) {
  run_once("first");
  EXPECT_FALSE(manager.may_start("app", now));
  host.work();
  manager.on_restored({"app", host.orders.back().token, "there is no key here", ""}, now);
  EXPECT_FALSE(manager.may_start("app", now));
  const int changes = host.changes;
  manager.look_again();  // an earlier reason to wake must not replace the later one
  manager.on_time(now);
  EXPECT_EQ(host.changes, changes);
  ASSERT_EQ(manager.next_deadline(), now + Duration::seconds(1));
  pass(Duration::seconds(1));
  EXPECT_EQ(host.changes, changes + 1) << "the executor asks only after a notification";
  EXPECT_EQ(manager.next_deadline(), Instant::infinite());
  EXPECT_EQ(start(), "first");
}

TEST_F(Checkpoints, PathsOfARunningResourceAreCapturedAtOnce) {
  const auto follow = [&](const std::vector<std::string>& paths) {
    host.commit(Edit().set("resources/app", "CheckpointFiles", paths));
    host.orders.clear();
    manager.look_again();
    manager.on_time(now);
  };
  follow({});
  manager.used("app", true, now);
  EXPECT_TRUE(host.orders.empty()) << "nothing follows it";
  follow({"/etc/app"});
  ASSERT_EQ(host.orders.size(), 2u);
  EXPECT_EQ(host.orders[0].kind, FileOrder::Kind::forget);
  EXPECT_EQ(host.orders[1].kind, FileOrder::Kind::watch);
  const uint64_t before = host.orders[1].token;
  follow({"/etc/app", "/etc/more"});
  // The pending capture lacks the new path, so storing it would lose that file.
  manager.on_captured({"app", before, false, "old", 1, ""}, now);
  manager.on_captured({"app", host.orders.back().token, false, "both", 2, "", {"/etc/app", "/etc/more"}},
                      now);
  pass(Duration::seconds(6));
  const auto versions = versions_of(host.tree, "app");
  ASSERT_EQ(versions.size(), 1u);
  EXPECT_EQ(versions[0].paths, (std::vector<std::string>{"/etc/app", "/etc/more"}));
  follow({});
  ASSERT_EQ(host.orders.size(), 1u);
  EXPECT_EQ(host.orders[0].kind, FileOrder::Kind::forget);
  manager.used("app", false, now);
  EXPECT_TRUE(manager.may_leave("app")) << "nothing follows it any more";
}

TEST_F(Checkpoints, NothingLeavesBeforeItIsStored) {
  manager.used("app", true, now);
  manager.used("app", false, now);
  EXPECT_FALSE(manager.may_leave("app"));
  EXPECT_FALSE(manager.may_start("app", now));
  manager.on_captured({"app", host.orders.back().token, true, "new", 1, ""}, now);
  EXPECT_FALSE(manager.may_leave("app")) << "it is not on the LUN yet";
  host.work();
  pass(Duration::seconds(6));
  EXPECT_TRUE(manager.may_leave("app"));
}

TEST_F(Checkpoints, WhatWasCapturedJustBeforeTheEndCounts) {
  run_once("old");
  manager.used("app", true, now);
  const uint64_t watch = host.orders.back().token;
  manager.used("app", false, now);
  const uint64_t end = host.orders.back().token;
  manager.on_captured({"app", watch, false, "newest", 1, ""}, now);
  manager.on_captured({"app", end, true, "", 0, ""}, now);
  EXPECT_FALSE(manager.may_leave("app")) << "it is not on the LUN yet";
  host.work();
  pass(Duration::seconds(6));
  EXPECT_TRUE(manager.may_leave("app"));
  manager.on_captured({"app", watch, false, "from long ago", 1, ""}, now);
  host.work();
  EXPECT_EQ(start(), "newest");
}

TEST_F(Checkpoints, AnUnresponsiveLunTimesOut) {
  run_once("old");
  host.reachable = false;
  run_once("new");
  EXPECT_FALSE(manager.may_leave("app"));
  for (int i = 0; i < 5; ++i) pass(Duration::seconds(5));
  EXPECT_TRUE(manager.may_leave("app"));
  EXPECT_EQ(host.trouble.size(), 1u);
  EXPECT_FALSE(manager.take_start_failure("app")) << "a read error only delays the start";
  host.reachable = true;
  EXPECT_EQ(start(), "old");
}

TEST_F(Checkpoints, WhatCannotBeRestoredSaysWhyUntilItIs) {
  run_once("sealed");
  EXPECT_FALSE(manager.may_start("app", now));
  EXPECT_EQ(manager.readiness_problem("app"), "") << "it is being read";
  host.work();
  manager.on_restored({"app", host.orders.back().token, "the key is missing", ""}, now);
  EXPECT_TRUE(manager.take_start_failure("app"));
  const size_t orders = host.orders.size();
  EXPECT_FALSE(manager.may_start("app", now));
  EXPECT_NE(manager.readiness_problem("app").find("the key is missing"), std::string::npos);
  now = now + Duration::seconds(2);
  EXPECT_FALSE(manager.may_start("app", now));
  host.work();
  ASSERT_EQ(host.orders.size(), orders + 1) << "it is tried again";
  EXPECT_NE(manager.readiness_problem("app"), "");
  manager.on_restored({"app", host.orders.back().token, "", ""}, now);
  EXPECT_TRUE(manager.may_start("app", now));
  EXPECT_EQ(manager.readiness_problem("app"), "");
  EXPECT_EQ(host.trouble.size(), 1u);
}

TEST_F(Checkpoints, OlderVersionsMakeRoomButTheNewestStays) {
  host.commit(Edit().set("resources/app", "CheckpointKeep", uint64_t{5}));
  for (const char content : {'a', 'b', 'c', 'd'}) run_once(std::string(region_size * 2 / 5, content));
  EXPECT_EQ(start().front(), 'd');
  EXPECT_EQ(unsaved_warning(host.tree, "app", 3), "");
  run_once(std::string(region_size * 4 / 5, 'e'));
  EXPECT_TRUE(manager.may_leave("app"));
  const FileOrder kept = host.orders.back();
  EXPECT_EQ(kept.kind, FileOrder::Kind::not_stored);
  EXPECT_NE(unsaved_warning(host.tree, "app", 3).find("no room"), std::string::npos);
  EXPECT_EQ(versions_of(host.tree, "app").size(), 2u) << "nothing is dropped in vain";
  EXPECT_EQ(start().front(), 'd');
  EXPECT_EQ(host.orders.back().version, kept.version);
  run_once("small");
  EXPECT_EQ(unsaved_warning(host.tree, "app", 3), "");
}

TEST_F(Checkpoints, ASmallCaptureDoesNotOvertakeAnOlderLargeCapture) {
  manager.used("app", true, now);
  const uint64_t token = host.orders.back().token;
  manager.on_captured({"app", token, false, std::string(800'000, 'x'), 1, ""}, now);
  manager.on_captured({"app", token, false, "newer", 1, ""}, now);
  pass(Duration::seconds(1));
  EXPECT_EQ(version_of(host.tree, "app", 0)->place.size_bytes, 5u);
}

TEST(FileStore, AResourceGivesUpItsOwnVersionsFirst) {
  Tree tree;
  uint64_t offset = 0;
  for (const char* resource : {"other", "own", "own", "other"}) {
    Edit edit;
    add_version(tree, resource, {.place = {offset, 4096}}, 5, &edit);
    tree.apply(edit.done(), Sequence{1});
    offset += 4096;
  }
  const Extent region{0, offset};
  EXPECT_EQ(find_room(tree, {}, region, "own", 4096)->dropped_keys, std::vector{version_key("own", 1)});
  EXPECT_EQ(find_room(tree, {}, region, "own", 8192)->dropped_keys.size(), 2u);
  EXPECT_FALSE(find_room(tree, {}, region, "own", 8193));
}

TEST_F(Checkpoints, DamageIsNeverRestored) {
  run_once("content");
  const auto version = versions_of(host.tree, "app").back();
  host.lun[version.place.offset_bytes] ^= 1;
  host.commit(Edit().set(version_key("app", version.number), checkpoint::Node, 2));
  EXPECT_EQ(start(), "");
  EXPECT_FALSE(manager.may_start("app", now));
  EXPECT_TRUE(manager.take_start_failure("app"));
  ASSERT_EQ(host.trouble.size(), 1u);
  EXPECT_NE(host.trouble[0].find("checksum"), std::string::npos);
}

TEST_F(Checkpoints, TheNodeThatCapturedADamagedVersionKeepsItsFiles) {
  run_once("content");
  host.lun[versions_of(host.tree, "app").back().place.offset_bytes] ^= 1;
  EXPECT_FALSE(manager.may_start("app", now));
  host.work();
  EXPECT_EQ(host.orders.back().kind, FileOrder::Kind::forget);
  EXPECT_TRUE(manager.may_start("app", now));
}

// After a power cut at any write, either the old or the new version is complete.
TEST_F(Checkpoints, AnyWriteMayBeTheLast) {
  const std::string before(600'000, 'a'), after(900'000, 'b');
  for (int writes = 0; writes < 12; ++writes) {
    Host cut;
    cut.commit(Edit().set("resources/app", "CheckpointKeep", uint64_t{1}));
    CheckpointManager first(cut, cut.lane, Incarnation{7});
    const auto put = [&](const std::string& data, uint64_t token) {
      wire::CheckpointPut p;
      p.set_resource("app");
      p.set_generation(3);
      p.set_token(token);
      p.set_data(data);
      first.on_put(NodeId{1}, p);
    };
    put(before.substr(0, 100'000), 1);
    cut.work();
    put(after.substr(0, 800'000), 2);
    cut.work(writes);
    const auto version = versions_of(cut.tree, "app").back();
    const std::string found = cut.lun.substr(version.place.offset_bytes, version.place.size_bytes);
    EXPECT_EQ(crc32c(found.data(), found.size()), version.crc) << writes;
    EXPECT_TRUE(found == before.substr(0, 100'000) || found == after.substr(0, 800'000)) << writes;
  }
}

TEST_F(Checkpoints, AFormerOwnerStoresNothing) {
  run_once("mine");
  wire::CheckpointPut late;
  late.set_resource("app");
  late.set_generation(2);
  late.set_token(5);
  late.set_data("late");
  manager.on_put(NodeId{2}, late);
  host.work();
  EXPECT_EQ(start(), "mine");
}

TEST_F(Checkpoints, FilesAreGivenToWhatIsOffline) {
  run_once("captured");
  wire::CheckpointPut gift;
  gift.set_resource("app");
  gift.set_data("given");
  gift.set_given_by("root");
  std::vector<Status> answers;
  const auto give = [&] {
    manager.give(gift, now, [&](const Status& status) { answers.push_back(status); });
    host.work();
    pass(Duration::seconds(6));
  };
  host.commit(
      Edit().set("resources/app", "State", uint64_t{2}).set("resources/app", "StateGeneration", uint64_t{3}));
  give();
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_EQ(answers[0].error().code, ErrorCode::busy);
  host.commit(Edit().set("resources/app", "State", uint64_t{3}));
  // The version that the start has read is now obsolete.
  EXPECT_EQ(start(), "captured");
  give();
  ASSERT_EQ(answers.size(), 2u);
  EXPECT_TRUE(answers[1]) << answers[1].error().text();
  EXPECT_EQ(start(), "given");
  host.reachable = false;
  give();
  for (int i = 0; i < 5; ++i) pass(Duration::seconds(5));
  ASSERT_EQ(answers.size(), 3u);
  EXPECT_EQ(answers[2].error().code, ErrorCode::timeout);
}

// A version knows nothing about a path that was added later, so those files stay.
TEST_F(Checkpoints, AVersionSpeaksOfItsOwnPathsOnly) {
  run_once("first");
  host.commit(
      Edit().set("resources/app", "CheckpointFiles", std::vector<std::string>{"/etc/app/", "/var/lib/app"}));
  start();
  EXPECT_EQ(host.orders.back().paths, std::vector<std::string>{"/etc/app"});
  FileVersion version;
  version.paths = {"/etc/app", "/srv/a"};
  EXPECT_EQ(paths_covered(version, {"/etc/app/conf", "/srv", "/etc/ap"}),
            (std::vector<std::string>{"/etc/app/conf", "/srv/a"}));
}

TEST(FileStore, ANewLunHoldsWhatIsNamed) {
  Tree tree;
  const auto add = [&](const std::string& resource, uint64_t offset, uint32_t crc) {
    Edit edit;
    FileVersion version;
    version.place = {offset, 100};
    version.crc = crc;
    add_version(tree, resource, version, 5, &edit);
    tree.apply(edit.done(), Sequence{1});
  };
  const Extent region{8 * 4096, 2 * 4096};
  add("there", 8 * 4096, 1);
  add("behind", 90 * 4096, 1);  // The previous LUN was larger.
  add("known", 9 * 4096, 2);
  add("lost", 9 * 4096, 3);
  std::vector<std::string> gone;
  const auto moved = relocate_versions(
      region, [](const FileVersion& version) { return version.crc == 1; },
      [](const std::string& resource, const FileVersion&) { return resource == "known"; }, Sequence{2}, &tree,
      &gone);
  ASSERT_EQ(moved.size(), 1u);
  EXPECT_EQ(moved[0].resource, "known");
  EXPECT_EQ(versions_of(tree, "known").back().place.offset_bytes, 9 * 4096u);
  EXPECT_EQ(versions_of(tree, "there").size(), 1u);
  EXPECT_EQ(gone, (std::vector<std::string>{"behind", "lost"}));
}

TEST(FileStore, SpaceIsFoundBetweenWhatIsUsed) {
  Tree tree;
  const Extent region{4096, 10 * 4096};
  EXPECT_EQ(find_space(tree, {}, region, 1), 4096u);
  EXPECT_EQ(find_space(tree, {{4096, 1}, {3 * 4096, 5000}}, region, 4096), 2 * 4096u);
  EXPECT_EQ(find_space(tree, {{4096, 1}, {3 * 4096, 5000}}, region, 4097), 5 * 4096u);
  EXPECT_FALSE(find_space(tree, {{5 * 4096, 1}}, region, 6 * 4096));
}

}  // namespace
}  // namespace holdfast::core
