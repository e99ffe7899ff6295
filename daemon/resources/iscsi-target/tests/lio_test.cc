// Tests a target in a directory that imitates configfs, in a mount namespace.
#include "resources/iscsi-target/lio.h"

#include <gtest/gtest.h>
#include <sched.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "base/io/read_file.h"

namespace holdfast::lio {
namespace {

constexpr const char* root = "/sys/kernel/config";

void write_file(const std::string& path, const std::string& text, mode_t mode) {
  std::ofstream(path) << text;
  chmod(path.c_str(), mode);
}

class Lio : public ::testing::Test {
 protected:
  void SetUp() override {
    if (geteuid() != 0 || unshare(CLONE_NEWNS) != 0) GTEST_SKIP() << "needs root to mount";
    mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr);
    for (const char* folder : {"/sys/kernel", root}) {
      mkdir(folder, 0755);  // Some kernels lack this directory.
      ASSERT_EQ(mount("played", folder, "tmpfs", 0, nullptr), 0) << folder;
    }
    char name[] = "/tmp/holdfast-lio-XXXXXX";
    folder_ = mkdtemp(name);
    write_file(folder_ + "/modprobe", "#!/bin/sh\n", 0755);
    // The kernel creates these entries in each new directory.
    write_file(folder_ + "/mkdir",
               "#!/bin/sh\nexec /bin/mkdir -p \"$2\" \"$2/attrib\" \"$2/auth\" \"$2/wwn\"\n", 0755);
    setenv("PATH", (folder_ + ":" + getenv("PATH")).c_str(), 1);
  }
  void TearDown() override {
    if (!folder_.empty()) std::filesystem::remove_all(folder_);
  }
  std::string folder_;
};

TEST_F(Lio, TakesCredentialsHoweverTheirFileWasSaved) {
  const std::string credentials = folder_ + "/credentials";
  int number = 0;
  for (const char* text : {"shop secret word\n", "shop secret word", "shop secret word\r\n",
                           "\xef\xbb\xbfshop secret word\r\n"}) {
    write_file(credentials, text, 0600);
    const std::string name = "iqn.2026-12.com.example:" + std::to_string(++number);
    const Status started = start_target({name, {"192.0.2.1:3260"}, {{0, "/dev/null", "0"}}, {}, credentials},
                                        Duration::seconds(20));
    ASSERT_TRUE(started) << started.error().text();
    const std::string auth = root + ("/target/iscsi/" + name) + "/tpgt_1/auth/";
    EXPECT_EQ(read_file(auth + "userid").value_or(""), "shop") << text;
    EXPECT_EQ(read_file(auth + "password").value_or(""), "secret word") << text;
  }
}

}  // namespace
}  // namespace holdfast::lio
