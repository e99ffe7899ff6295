#include "service/host/crash_pause.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

namespace holdfast {
namespace {

TEST(CrashPause, DelaysOnlyAfterRepeatedCrashes) {
  const std::string file = std::filesystem::temp_directory_path() / "holdfast-crash-pause-test";
  forget_crashes(file);
  Instant now{1'000'000'000};
  for (int start = 1; start < 10; ++start, now = now + Duration::seconds(3))
    EXPECT_EQ(pause_after_crashes(file, now).ns, 0) << start;
  EXPECT_EQ(pause_after_crashes(file, now).ms(), 60'000);
  EXPECT_EQ(pause_after_crashes(file, now + Duration::seconds(63)).ms(), 60'000);
  EXPECT_EQ(pause_after_crashes(file, now + Duration::seconds(900)).ns, 0) << "after a long run";
  for (int start = 1; start < 9; ++start) pause_after_crashes(file, now + Duration::seconds(900));
  forget_crashes(file);
  EXPECT_EQ(pause_after_crashes(file, now + Duration::seconds(901)).ns, 0) << "after a clean exit";
  std::ofstream(file) << "no number";
  EXPECT_EQ(pause_after_crashes(file, now).ns, 0);
  forget_crashes(file);
}

}  // namespace
}  // namespace holdfast
