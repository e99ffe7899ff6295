// What a monitor leaves, with the real sweep: set aside, swept again, told when it has ended.
#include "service/monitors/pool/leftovers.h"

#include <gtest/gtest.h>

#include <asio.hpp>
#include <filesystem>
#include <fstream>

#include "monitor/cleanup/sweep_file.h"
#include "service/monitors/monitor_processes.h"
#include "service/monitors/state_directories.h"

namespace holdfast {
namespace {

namespace files = std::filesystem;

class LeftoversTest : public ::testing::Test {
 protected:
  LeftoversTest() {
    char name[] = "/tmp/holdfast-left-XXXXXX";
    folder_ = mkdtemp(name);
  }
  ~LeftoversTest() override { files::remove_all(folder_); }

  // Ends with an error as long as the file is there.
  void leave(const std::string& state_dir, const std::string& resource) {
    std::ofstream(stuck()) << "";
    files::create_directories(state_dir);
    ASSERT_TRUE(monitor::SweepFile(state_dir + "/resources.json")(
        {{resource, "command", "stop", "a/bin/sh\na-c\na! test -e " + stuck() + "\n", ""}}, {}));
  }
  std::string stuck() const { return folder_ + "/stuck"; }
  std::string root() const { return folder_ + "/monitors"; }

  std::string folder_;
};

TEST_F(LeftoversTest, TheNextMonitorFindsAnEmptyFolder) {
  leave(folder_, "app");
  auto left = clear_directory(MONITOR_PROGRAM, folder_, root());
  ASSERT_TRUE(left) << left.error().text();
  ASSERT_EQ(left->size(), 1u);
  EXPECT_EQ(left->begin()->first, root() + "/left.1");
  EXPECT_EQ(left->begin()->second.at(0).resource, "app");
  EXPECT_NE(left->begin()->second.at(0).what.find("status 1"), std::string::npos);
  EXPECT_FALSE(files::exists(folder_ + "/resources.json"));
  left = clear_directory(MONITOR_PROGRAM, folder_, root());
  ASSERT_TRUE(left);
  EXPECT_TRUE(left->empty());
}

TEST_F(LeftoversTest, AServiceThatStartsFindsAllOfIt) {
  leave(root() + "/resource.one", "one");
  leave(root() + "/left.1", "two");
  files::create_directories(root() + "/type.empty");
  auto left = clear_all(MONITOR_PROGRAM, folder_, folder_ + "/former");
  ASSERT_TRUE(left) << left.error().text();
  EXPECT_EQ(left->size(), 2u);
  EXPECT_EQ(left->at(root() + "/left.1").at(0).resource, "two");
  EXPECT_EQ(left->at(root() + "/left.2").at(0).resource, "one");
  EXPECT_FALSE(files::exists(root() + "/type.empty") || files::exists(root() + "/resource.one"));
  std::ofstream(folder_ + "/resources.json") << "{";
  EXPECT_FALSE(clear_all(MONITOR_PROGRAM, folder_, folder_ + "/former")) << "nobody knows what ran";
}

TEST_F(LeftoversTest, IsSweptUntilNothingIsLeft) {
  leave(folder_, "app");
  asio::io_context io;
  const auto work = asio::make_work_guard(io);
  MonitorProcesses host(io, MONITOR_PROGRAM);
  int told = 0;
  Leftovers leftovers(host, *clear_directory(MONITOR_PROGRAM, folder_, root()), [&] { ++told; });
  EXPECT_EQ(leftovers.all().size(), 1u);
  files::remove(stuck());
  for (int i = 0; told == 0 && i < 300; ++i) io.run_one_for(std::chrono::milliseconds(100));
  ASSERT_EQ(told, 1);
  EXPECT_TRUE(leftovers.all().empty());
  EXPECT_TRUE(files::is_empty(root()));
}

}  // namespace
}  // namespace holdfast
