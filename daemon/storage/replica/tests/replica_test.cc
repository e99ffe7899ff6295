#include "storage/replica/replica.h"

#include <gtest/gtest.h>
#include <sqlite3.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <future>

namespace holdfast {
namespace {

class ReplicaTest : public testing::Test {
 protected:
  void SetUp() override {
    char dir[] = "/tmp/holdfast-replica-XXXXXX";
    ASSERT_TRUE(mkdtemp(dir));
    dir_ = dir;
    path_ = dir_ + "/replica.db";
    open();
  }
  void TearDown() override {
    replica_.reset();
    std::filesystem::remove_all(dir_);
  }
  void open() {
    replica_ = std::make_unique<Replica>(path_, [](const std::string& why) { ADD_FAILURE() << why; });
  }
  void commit(const core::Edit& edit, const std::string& cause = "test") {
    wire::Update update;
    update.set_sequence(++sequence_);
    update.set_cause(cause);
    auto notices = tree_.apply(edit.done(), Sequence{sequence_});
    replica_->write(tree_, update, notices);
  }
  api::History history(const api::HistoryRequest& request = {}) {
    std::promise<Result<api::History>> answer;
    replica_->read_history(request, [&](Result<api::History> read) { answer.set_value(std::move(read)); });
    auto read = answer.get_future().get();
    EXPECT_TRUE(read) << read.error().text();
    return read ? *read : api::History();
  }
  // The first page of a table.
  void damage(const std::string& table) const {
    sqlite3* file = nullptr;
    ASSERT_EQ(sqlite3_open(path_.c_str(), &file), SQLITE_OK);
    const auto number = [&](const std::string& sql) {
      sqlite3_stmt* statement = nullptr;
      EXPECT_EQ(sqlite3_prepare_v2(file, sql.c_str(), -1, &statement, nullptr), SQLITE_OK);
      EXPECT_EQ(sqlite3_step(statement), SQLITE_ROW);
      const int out = sqlite3_column_int(statement, 0);
      sqlite3_finalize(statement);
      return out;
    };
    const int page = number("SELECT rootpage FROM sqlite_schema WHERE name='" + table + "'");
    const int size = number("PRAGMA page_size");
    sqlite3_close(file);
    std::fstream raw(path_, std::ios::in | std::ios::out | std::ios::binary);
    raw.seekp(static_cast<std::streamoff>(page - 1) * size);
    raw << std::string(static_cast<size_t>(size), 'x');
  }
  void expect_same() {
    replica_.reset();
    auto back = Replica::load(path_);
    ASSERT_TRUE(back) << back.error().text();
    core::Tree stored;
    ASSERT_TRUE(stored.load(back->tree()));
    EXPECT_EQ(stored.digest(), tree_.digest());
  }

  std::string dir_, path_;
  std::unique_ptr<Replica> replica_;
  core::Tree tree_;
  uint64_t sequence_ = 0;
};

TEST_F(ReplicaTest, KeepsWhatWasWritten) {
  commit(core::Edit().set("a/b", "x", "1"));
  replica_->write_all(tree_, Sequence{sequence_}, 1, 0);
  commit(core::Edit().set("a/b", "x", "2").remove("a/b").set("c", "y", uint64_t{7}));
  commit(core::Edit().create("a/d/e/f"));
  commit(core::Edit().remove("a/d").unset("c", "y"));
  expect_same();
}

TEST_F(ReplicaTest, ASubtreeIsReadAlone) {
  commit(core::Edit().set("a", "x", "1").set("a/b", "x", "2").set("a/b/c", "x", "3"));
  commit(core::Edit().set("a-b", "x", "4").set("a0", "x", "5").set("b", "x", "6"));  // beside it in order
  replica_.reset();
  auto tree = Replica::load_tree(path_, "a");
  ASSERT_TRUE(tree) << tree.error().text();
  EXPECT_EQ(tree->subtree("").size(), 3u);
  EXPECT_EQ(tree->text("a/b/c", "x"), "3");
  auto none = Replica::load_tree(path_, "c");
  ASSERT_TRUE(none) << none.error().text();
  EXPECT_TRUE(none->subtree("").empty());
}

TEST_F(ReplicaTest, RemembersWhoChangedWhat) {
  replica_->write_all(tree_, Sequence{0}, 1, 0);
  commit(core::Edit().set("groups/web", "FailoverThreshold", uint64_t{3}), "root set it");
  commit(core::Edit().set("groups/web", "Owner", uint64_t{3}), "the cluster notes it");
  commit(core::Edit().set("groups/db", "FailoverThreshold", uint64_t{3}), "root set it too");
  commit(core::Edit().set("apps/pg", "Term", uint64_t{3}), "an application");
  auto all = history();
  ASSERT_EQ(all.updates_size(), 2) << "newest first, the configuration alone";
  EXPECT_EQ(all.updates(0).cause(), "root set it too");
  api::HistoryRequest web;
  web.set_prefix("groups/web");
  ASSERT_EQ(history(web).updates_size(), 1);
  EXPECT_EQ(history(web).updates(0).sequence(), 1u);
  api::HistoryRequest one;
  one.set_limit(1);
  EXPECT_TRUE(history(one).more());
  one.set_before(3);
  EXPECT_EQ(history(one).updates(0).sequence(), 1u);
  api::HistoryRequest applications;
  applications.set_applications(true);
  ASSERT_EQ(history(applications).updates_size(), 1);
}

TEST_F(ReplicaTest, WhatHappenedWhileItWasAwayIsOneEntry) {
  commit(core::Edit().set("groups/web", "FailoverThreshold", uint64_t{3}));
  replica_->write_all(tree_, Sequence{sequence_}, 1, 0);
  tree_.apply(core::Edit().set("groups/web", "FailoverThreshold", uint64_t{4}).done(), Sequence{2});
  tree_.apply(core::Edit().set("groups/web", "FailoverThreshold", uint64_t{5}).done(), Sequence{3});
  replica_->write_all(tree_, Sequence{3}, 1, 0);
  auto all = history();
  ASSERT_EQ(all.updates_size(), 2);
  EXPECT_TRUE(all.updates(0).several());
  EXPECT_EQ(all.updates(0).changes(0).old_value().number(), 3u);
  EXPECT_EQ(all.updates(0).changes(0).new_value().number(), 5u);
  expect_same();
}

TEST_F(ReplicaTest, MissedUpdatesThatUndidEachOtherAreAGap) {
  commit(core::Edit().set("groups/web", "FailoverThreshold", uint64_t{3}));
  replica_->write_all(tree_, Sequence{sequence_}, 1, 0);
  replica_->write_all(tree_, Sequence{5}, 1, 0);
  api::HistoryRequest applications;
  applications.set_applications(true);
  for (const auto& read : {history(), history(applications)}) {
    ASSERT_EQ(read.gaps_size(), 1);
    EXPECT_EQ(read.gaps(0).first(), 2U);
    EXPECT_EQ(read.gaps(0).last(), 5U);
  }
}

TEST_F(ReplicaTest, AGapSurvivesAStartFromACheckpointInsideIt) {
  commit(core::Edit().set("groups/web", "FailoverThreshold", uint64_t{3}));
  replica_->write_all(tree_, Sequence{sequence_}, 1, 0);
  tree_.apply(core::Edit()
                  .set("groups/web", "FailoverThreshold", uint64_t{4})
                  .set("cluster", "InstanceUpdates", uint64_t{1})
                  .done(),
              Sequence{3});
  const core::Tree checkpoint = tree_;
  tree_.apply(core::Edit().set("groups/web", "FailoverThreshold", uint64_t{5}).done(), Sequence{6});
  replica_->write_all(tree_, Sequence{6}, 1, 0);
  replica_->write_all(checkpoint, Sequence{4}, 2, 0);
  const auto all = history();
  ASSERT_EQ(all.gaps_size(), 1);
  EXPECT_EQ(all.gaps(0).first(), 2U);
  EXPECT_EQ(all.gaps(0).last(), 4U);
  ASSERT_EQ(all.updates_size(), 2);
  EXPECT_EQ(all.updates(0).changes(0).old_value().number(), 3U);
  EXPECT_EQ(all.updates(0).changes(0).new_value().number(), 4U);
}

TEST_F(ReplicaTest, UpdatesThatARebuildDiscardedBecomeAGap) {
  commit(core::Edit().set("cluster/Starts/1", "Id", uint64_t{1}));
  commit(core::Edit().set("cluster/Starts/2", "Id", uint64_t{2}));
  replica_->write_all(tree_, Sequence{sequence_}, 1, 0);
  commit(core::Edit().set("groups/web", "Description", "good"));
  core::Tree other = tree_;
  commit(core::Edit().remove("cluster/Starts/1").set("groups/web", "Description", "discarded"));
  replica_->write_all(other, Sequence{3}, 2, 0);
  EXPECT_EQ(history().gaps_size(), 0) << "a checkpoint with a dropped marker belongs to the same history";

  tree_ = other;
  sequence_ = 3;
  commit(core::Edit().set("groups/web", "Description", "discarded too"));
  other.apply(core::Edit().set("cluster/Starts/3", "Id", uint64_t{3}).done(), Sequence{4});
  replica_->write_all(other, Sequence{9}, 3, 0);
  const auto all = history();
  ASSERT_EQ(all.gaps_size(), 1);
  EXPECT_EQ(all.gaps(0).first(), 4U);
  ASSERT_EQ(all.updates_size(), 1);
  EXPECT_EQ(all.updates(0).sequence(), 3U);
}

// What is read at the start is sound, and what every update is written into is not.
TEST_F(ReplicaTest, OneWithADamagedHistoryIsWrittenAnew) {
  commit(core::Edit().set("groups/web", "FailoverThreshold", uint64_t{3}));
  replica_.reset();
  damage("history");
  ASSERT_TRUE(Replica::load(path_));

  std::vector<std::string> troubles;
  replica_ = std::make_unique<Replica>(path_, [&](const std::string& why) { troubles.push_back(why); });
  commit(core::Edit().set("groups/web", "FailoverThreshold", uint64_t{4}));
  std::promise<void> done;
  replica_->read_history({}, [&](const auto&) { done.set_value(); });
  done.get_future().wait();
  replica_->write_all(tree_, Sequence{sequence_}, 1, 0);
  commit(core::Edit().set("groups/web", "FailoverThreshold", uint64_t{5}));
  EXPECT_EQ(history().updates_size(), 1);
  expect_same();
  ASSERT_EQ(troubles.size(), 1u);
  EXPECT_NE(troubles[0].find("replica.db.damaged"), std::string::npos) << troubles[0];
  EXPECT_TRUE(std::filesystem::exists(path_ + ".damaged"));
}

TEST_F(ReplicaTest, BrokenFileIsCorrupt) {
  replica_.reset();
  std::filesystem::remove_all(dir_ + "/replica.db");
  std::filesystem::remove_all(dir_ + "/replica.db-wal");
  FILE* f = fopen(path_.c_str(), "w");
  fputs("this is no database, but it is long enough to be looked at as one ................................",
        f);
  fclose(f);
  auto loaded = Replica::load(path_);
  ASSERT_FALSE(loaded);
  EXPECT_EQ(loaded.error().code, ErrorCode::corrupt);
  std::filesystem::remove_all(path_);
  EXPECT_EQ(Replica::load(path_).error().code, ErrorCode::not_found);
}

}  // namespace
}  // namespace holdfast
