#include "monitor/cleanup/sweep_file.h"

#include <gtest/gtest.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <random>

#include "harness.h"

namespace holdfast::monitor {
namespace {

class SweepFileTest : public ::testing::Test {
 protected:
  using Notes = std::vector<std::pair<std::string, std::string>>;  // key, detail
  Notes read() const {
    Notes out;
    const auto entries = read_ledger(path_);
    EXPECT_TRUE(entries) << read_text(path_);
    if (entries)
      for (const auto& entry : *entries) out.emplace_back(entry.key, entry.detail);
    return out;
  }
  ino_t inode() const {
    struct stat file {};
    return stat(path_.c_str(), &file) == 0 ? file.st_ino : 0;
  }
  bool record(const std::string& key, const std::string& detail = "") {
    return ledger_.record({"r", "process", key, detail, ""}).has_value();
  }
  void forget(const std::string& key) { ledger_.forget("r", "process", key); }
  void change_one(std::mt19937& random, unsigned keys, Notes& notes) {
    const std::string key = std::to_string(random() % keys);
    std::erase_if(notes, [&](const auto& note) { return note.first == key; });
    if (random() % 2 == 0) return forget(key);
    notes.emplace_back(key, std::string(random() % (random() % 20 == 0 ? 9000 : 300), 'x') + "\"],\né");
    EXPECT_TRUE(record(key, notes.back().second));
  }

  ScratchDir dir_;
  const std::string path_ = dir_.file("resources.json");
  Ledger ledger_{path_};
};

TEST_F(SweepFileTest, HasTheEntriesInTheirOrderAfterEachChange) {
  std::mt19937 random(1);
  Notes notes;
  for (const unsigned keys : {1u, 3u, 50u})
    for (int step = 0; step < 500; ++step) {
      change_one(random, keys, notes);
      ASSERT_EQ(read(), notes) << keys << " keys, step " << step;
    }
}

TEST_F(SweepFileTest, IsSeldomWrittenWholeAndDoesNotGrow) {
  int replaced = 0;
  for (int n = 0; n < 5000; ++n) {
    const ino_t before = inode();
    ASSERT_TRUE(record(std::to_string(n)));
    forget(std::to_string(n - 500));  // the first one, which has no comma
    replaced += inode() != before;
  }
  EXPECT_EQ(read().size(), 500u);
  EXPECT_LT(replaced, 100);
  EXPECT_LT(std::filesystem::file_size(path_), 100'000u);
}

TEST_F(SweepFileTest, IsWholeWheneverItsWriterIsKilled) {
  for (unsigned seed = 0; seed < 100; ++seed) {
    unlink(path_.c_str());
    const pid_t writer = fork();
    ASSERT_GE(writer, 0);
    if (writer == 0) {
      std::mt19937 random(seed);
      for (Notes notes; record("stays");) change_one(random, 20, notes);
      _exit(1);
    }
    EXPECT_TRUE(eventually([&] { return inode() != 0; }));
    kill(writer, SIGKILL);
    ASSERT_EQ(waitpid(writer, nullptr, 0), writer);
    const Notes notes = read();
    ASSERT_GE(std::count(notes.begin(), notes.end(), Notes::value_type{"stays", ""}), 1);
  }
}

TEST_F(SweepFileTest, ForgetsBothOfAnEntryThatWasBeingReplaced) {
  ASSERT_TRUE(SweepFile(path_)({{"r", "process", "a", "old", ""}, {"r", "process", "a", "new", ""}}, {}));
  Ledger next(path_);
  ASSERT_TRUE(next.record({"r", "process", "b", "", ""}));
  next.forget("r", "process", "a");
  EXPECT_EQ(read(), (Notes{{"b", ""}}));
}

TEST_F(SweepFileTest, IsRewrittenAfterDamageOrFailure) {
  ASSERT_TRUE(record("a"));
  std::ofstream(path_) << "{";
  ASSERT_TRUE(record("b"));
  EXPECT_EQ(read().size(), 2u);
  std::filesystem::create_directory(path_ + ".new");
  EXPECT_FALSE(record("long", std::string(5000, 'x')));
  forget("a");
  std::filesystem::remove(path_ + ".new");
  forget("long");
  EXPECT_EQ(read(), (Notes{{"b", ""}}));
  unlink(path_.c_str());
  ASSERT_TRUE(record("c"));
  EXPECT_EQ(read().size(), 2u);
}

}  // namespace
}  // namespace holdfast::monitor
