#include "base/io/file_io.h"

#include <gtest/gtest.h>
#include <sched.h>
#include <sys/mount.h>
#include <unistd.h>

#include <filesystem>

#include "base/io/read_file.h"

namespace holdfast {
namespace {

class FileIo : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(mkdtemp(root_.data()), nullptr);
    for (const char* name : {"/ours/sub", "/theirs"}) std::filesystem::create_directories(root_ + name);
    ASSERT_TRUE(write_new_file(root_ + "/theirs/file", "kept", 0600));
  }
  void TearDown() override {
    EXPECT_EQ(read_file(root_ + "/theirs/file").value_or(""), "kept");
    EXPECT_TRUE(remove_tree(root_));
  }
  std::string root_ = "/tmp/holdfast-file-io-XXXXXX";
};

TEST_F(FileIo, ANewFileNeverOverwrites) {
  const Status written = write_new_file(root_ + "/theirs/file", "other", 0600);
  ASSERT_FALSE(written);
  EXPECT_EQ(written.error().code, ErrorCode::already_exists);
}

TEST_F(FileIo, RemovalFollowsNoLink) {
  for (const char* name : {"/ours/link", "/link"})
    std::filesystem::create_symlink(root_ + "/theirs", root_ + name);
  EXPECT_TRUE(remove_tree(root_ + "/link/"));
  EXPECT_TRUE(remove_tree(root_ + "/ours"));
  EXPECT_EQ(*list_directory(root_), std::vector<std::string>{"theirs"});
}

TEST_F(FileIo, RemovalStopsAtABindMountOfTheSameFileSystem) {
  if (unshare(CLONE_NEWNS) != 0) GTEST_SKIP() << "needs root to mount";
  ASSERT_EQ(mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr), 0);
  const std::string point = root_ + "/ours/sub";
  ASSERT_EQ(mount((root_ + "/theirs").c_str(), point.c_str(), nullptr, MS_BIND, nullptr), 0);
  EXPECT_FALSE(remove_tree(root_ + "/ours"));
  EXPECT_EQ(umount(point.c_str()), 0);
}

}  // namespace
}  // namespace holdfast
