// Tests how a report combines the two roles of a fencing test.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "check/cluster/fencing.h"
#include "frontends/cli/common/cli.h"

namespace holdfast::cli {
namespace {

using ::testing::HasSubstr;

DiskPart part(const std::string& node, const std::string& remark, ErrorCode error = ErrorCode::ok,
              const std::string& why = "") {
  api::Exercise answer;
  auto* step = answer.add_steps();
  step->set_name("write");
  step->set_text(remark);
  if (error != ErrorCode::ok) {
    auto* bad = answer.add_steps();
    bad->set_name("the end");
    bad->set_error(static_cast<uint32_t>(error));
    bad->set_text(why);
  }
  return {node, answer};
}

TEST(JudgeExercise, TellsWhatWasSeen) {
  CheckReport report;
  validate_exercise("/dev/sdx", part("n1", "312 writes"), part("n2", "140 ms"), &report);
  EXPECT_TRUE(report.findings.empty());
  ASSERT_EQ(report.remarks.size(), 1u);
  EXPECT_THAT(report.remarks[0],
              HasSubstr("n1 wrote to /dev/sdx (312 writes) until n2 took it over in 140 ms"));
  EXPECT_EQ(report.verdict("n1", "reservations"), "ok");
}

TEST(JudgeExercise, BlamesWhoFailedAndNotWhoWaitedForIt) {
  CheckReport report;
  validate_exercise("/dev/sdx", part("n1", "", ErrorCode::timeout, "no other node took the disk"),
                    part("n2", "", ErrorCode::conflict, "the storage takes writes"), &report);
  ASSERT_EQ(report.findings.size(), 1u);
  EXPECT_EQ(report.findings[0].node, "n2");
  EXPECT_THAT(report.findings[0].text, HasSubstr("the end: the storage takes writes"));
  EXPECT_THAT(report.findings[0].remedy, HasSubstr("holdfast disk probe --exercise /dev/sdx"));
  validate_exercise("/dev/sdx", part("n1", "", ErrorCode::timeout, "x"),
                    part("n2", "", ErrorCode::timeout, "y"), &report);
  EXPECT_EQ(report.findings.size(), 3u);
  validate_exercise("/dev/sdx", {"n1", fail(ErrorCode::connection_lost, "gone", 0, "look there")},
                    part("n2", "", ErrorCode::timeout, "y"), &report);
  ASSERT_EQ(report.findings.size(), 4u);
  EXPECT_EQ(report.findings[3].remedy, "look there");
}

TEST(JudgeExercise, ADiskThatIsUsedIsOnlyRead) {
  api::Exercise used, unseen;
  used.set_in_use("it holds data: ext4 file system");
  unseen.mutable_disk()->set_error("no disk with that identity");
  CheckReport report;
  EXPECT_FALSE(validate_spare_disk("/dev/sdx", {{"n1", used}, {"n2", used}, {"n3", unseen}}, &report));
  ASSERT_EQ(report.findings.size(), 2u) << "equal findings are merged";
  EXPECT_THAT(report.findings[0].text, HasSubstr("fencing was not tested: it holds data"));
  EXPECT_EQ(report.findings[1].node, "n3");
  CheckReport free;
  EXPECT_TRUE(validate_spare_disk("/dev/sdx", {{"n1", api::Exercise()}, {"n2", api::Exercise()}}, &free));
  EXPECT_FALSE(validate_spare_disk("/dev/sdx", {{"n1", api::Exercise()}}, &free)) << "it takes two";
}

}  // namespace
}  // namespace holdfast::cli
