#include "resources/filesystem/superblock.h"
#include <gtest/gtest.h>
#include <sys/mman.h>
#include "base/io/local_socket.h"
#include "base/process/process.h"

namespace holdfast::fs {
namespace {

class SuperblockTest : public testing::Test {
 protected:
  Superblock after(const std::string& command) {
    const std::string path = "/proc/" + std::to_string(getpid()) + "/fd/" + std::to_string(image_.get());
    EXPECT_EQ(ftruncate(image_.get(), 320 << 20), 0);
    const auto outcome = run_program({"sh", "-c", command + " " + path}, Duration::seconds(60)).value();
    EXPECT_EQ(outcome.exit_code, 0) << outcome.output;
    return read_superblock(path).value();
  }

  const Descriptor image_{memfd_create("image", 0)};
};

}  // namespace

TEST_F(SuperblockTest, FindsNothingOnABlankOrShortDevice) {
  EXPECT_EQ(after("true").type, "");
  const std::vector<uint8_t> bytes(100, 0x53);
  EXPECT_EQ(parse_superblock(bytes.data(), bytes.size()).type, "");
}

TEST_F(SuperblockTest, RecognisesWhatMkfsCreates) {
  for (const std::string type : {"ext2", "ext3", "ext4", "ext4 -b 1024", "ext4 -O ^has_journal"})
    EXPECT_EQ(after("mkfs." + type + " -q -F").type, "ext4") << type;
  for (const std::string options : {"", "-s size=4096"})
    EXPECT_EQ(after("mkfs.xfs -q -f " + options).type, "xfs") << options;
}

TEST_F(SuperblockTest, ReportsTheStateOfExt4) {
  const Superblock clean = after("mkfs.ext4 -q");
  EXPECT_TRUE(clean.was_unmounted && !clean.has_errors && !clean.needs_recovery);
  EXPECT_TRUE(after("debugfs -w -R 'ssv state 2'").has_errors);
  EXPECT_TRUE(after("debugfs -w -R 'feature needs_recovery'").needs_recovery);
}

}  // namespace holdfast::fs
