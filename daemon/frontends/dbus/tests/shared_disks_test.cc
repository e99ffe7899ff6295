#include "check/cluster/shared_disks.h"

#include <gtest/gtest.h>

namespace holdfast::ops {
namespace {

api::Exercise disk_view(uint64_t size, const std::string& in_use = {}, const std::string& error = {}) {
  api::Exercise view;
  view.mutable_disk()->set_size_bytes(size);
  view.mutable_disk()->set_error(error);
  view.set_in_use(in_use);
  return view;
}

TEST(SharedDisks, ADiskWithDataCanBeChosen) {
  const auto disk = combine_disk_views("naa.1", {{"n1", disk_view(512)}, {"n2", disk_view(512, "ext4")}});
  EXPECT_EQ(disk.problem, "");
  EXPECT_EQ(disk.contents, "ext4");
  EXPECT_EQ(disk.size_bytes, 512U);
}

TEST(SharedDisks, OneNodeCanRuleOutADisk) {
  const auto problem = [](const Result<api::Exercise>& second) {
    return combine_disk_views("naa.1", {{"n1", disk_view(512)}, {"n2", second}, {"n3", disk_view(512)}})
        .problem;
  };
  EXPECT_EQ(problem(disk_view(0, "mounted")), "n2: mounted");
  EXPECT_EQ(problem(disk_view(0, "", "not attached")), "n2: not attached");
  EXPECT_EQ(problem(disk_view(512, "", "read error")), "n2: read error");
  EXPECT_EQ(problem(fail(ErrorCode::timeout, "no answer")), "n2: no answer");
}

}  // namespace
}  // namespace holdfast::ops
