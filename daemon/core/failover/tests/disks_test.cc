// Tests disks that an earlier release stored by a machine-specific name.
#include "model/state/disks.h"

#include <gtest/gtest.h>

#include "core/failover/disk_names.h"
#include "core/failover/tests/fake_cluster.h"

namespace holdfast::core {
namespace {

using testing::FakeCluster;
using testing::make_groups;

constexpr const char* parameters = "resources/disk1/Parameters";

struct Disks : ::testing::Test {
  Disks() : c(2, 1) {
    c.start(1);
    c.start(2);
    c.run(Duration::milliseconds(100));
  }
  void begin(const std::string& device) {
    c.command(std::move(Edit().set(parameters, "Device", device)));
    make_groups(c, 1, true);
  }
  std::string device() const { return c.tip().text(parameters, "Device"); }
  bool online() {
    return c.run_until([&] { return c.online("g1"); }, soon);
  }
  FakeCluster c;
};

TEST_F(Disks, ANameGivesWayToWhatTheRunningResourcePublishes) {
  begin("naa.disk1");
  ASSERT_TRUE(online()) << c.text();
  const size_t before = c.updates;
  c.command(std::move(Edit().set(parameters, "Device", "/dev/sdb")));  // An old node may do this.
  ASSERT_TRUE(c.run_until([&] { return device() == "naa.disk1"; }, soon)) << c.text();
  c.run(soon);
  EXPECT_EQ(c.updates - before, 4u)
      << "the command, one correction for both nodes, and PendingChanges twice\n"
      << c.text();
  EXPECT_EQ(disk_called(c.tip(), "disk1", "/dev/sdb"), "naa.disk1");
  c.kill(static_cast<int>(c.owner("g1").value));
  EXPECT_TRUE(online()) << c.text();
}

TEST_F(Disks, DoesNotGuessTheDiskOfAnOfflineResource) {
  begin("/dev/sdb");
  EXPECT_FALSE(online()) << c.text();
  for (auto& [id, node] : c.nodes)
    EXPECT_EQ(node.resources.count("disk1"), 0u) << "was ordered on node " << id;
  EXPECT_EQ(device(), "/dev/sdb");
  EXPECT_NE(disk_question(c.tip(), "disk1").find("holdfast resource set disk1 Device=NAME"),
            std::string::npos);
  EXPECT_EQ(c.tip().number("groups/g1", "Failed"), 0u) << "it waits for an answer, it has not failed";
  c.command(std::move(Edit().set(parameters, "Device", "naa.disk1")));
  EXPECT_TRUE(online()) << c.text();
  EXPECT_EQ(disk_question(c.tip(), "disk1"), "");
}

TEST_F(Disks, OneOfTwoResourcesForADiskIsToGo) {
  begin("naa.disk1");
  ASSERT_TRUE(online()) << c.text();
  c.command(std::move(Edit()
                          .set("resources/other", "Type", "physical-disk")
                          .set("resources/other/Parameters", "Device", "NAA.DISK1")));
  c.command(std::move(Edit().set(parameters, "Device", "/dev/sdb")));
  c.run(soon);
  EXPECT_EQ(device(), "/dev/sdb");
  EXPECT_NE(disk_question(c.tip(), "disk1").find("belongs to resource 'other'"), std::string::npos);
  c.command(std::move(Edit().remove("resources/other")));
  EXPECT_TRUE(c.run_until([&] { return device() == "naa.disk1"; }, soon)) << c.text();
}

}  // namespace
}  // namespace holdfast::core
