#include "resources/filesystem/space.h"

#include <gtest/gtest.h>

namespace holdfast::files {
namespace {

constexpr uint64_t mib = 1 << 20;

struct statvfs disk(uint64_t size_mib, uint64_t free_mib, uint64_t free_inodes = 1000) {
  struct statvfs space {};
  space.f_frsize = mib;
  space.f_blocks = size_mib;
  space.f_bfree = space.f_bavail = free_mib;
  space.f_files = 1000;
  space.f_favail = free_inodes;
  return space;
}

TEST(Space, SmallChangesAroundTheThresholdCrossItOnce) {
  SpaceWatch watch;
  watch.set_threshold(10);
  for (const auto& [free, low] : std::vector<std::pair<uint64_t, std::string>>{
           {1001, ""}, {999, "space"}, {1001, "space"}, {1090, "space"}, {1101, ""}, {1001, ""}}) {
    watch.update(disk(10'000, free));
    EXPECT_EQ(watch.low(), low) << free;
    EXPECT_EQ(watch.full(), "") << free;
  }
}

TEST(Space, FullDoesNotDependOnTheThreshold) {
  SpaceWatch watch;
  watch.update(disk(1'000'000, 65));
  EXPECT_EQ(watch.full(), "");
  watch.update(disk(1'000'000, 16));
  EXPECT_EQ(watch.full(), "space");
  EXPECT_EQ(watch.low(), "");
  watch.update(disk(60, 50, 3));
  EXPECT_EQ(watch.full(), "inodes");
}

TEST(Space, BlocksOfRootAreNotCounted) {
  SpaceWatch watch;
  auto space = disk(1000, 100);
  space.f_bavail = 50;
  watch.update(space);
  EXPECT_EQ(watch.measurement(), std::to_string(950 * mib) + " " + std::to_string(50 * mib) + " 1000 1000");
}

TEST(Space, ReadOnlyFileSystemCausesNoWarning) {
  SpaceWatch watch;
  watch.set_threshold(10);
  auto space = disk(1000, 0, 0);
  space.f_flag = ST_RDONLY;
  watch.update(space);
  EXPECT_EQ(watch.low() + watch.full(), "");
}

}  // namespace
}  // namespace holdfast::files
