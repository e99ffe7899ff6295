// The rules for the types md-mirror and luks.
#include <gtest/gtest.h>

#include "base/mirror_record.h"
#include "core/commands/tests/test_cluster.h"
#include "model/properties/fields.h"

namespace holdfast::core {
namespace {

using namespace testing_cluster;

Asked stack_resource(const std::string& name, const std::string& type) {
  return Asked(api::Command::RESOURCE_CREATE, name).with("Group", "db").with("Type", type);
}

Tree cluster_with_two_disks(uint64_t level = 4) {
  Tree tree = small_cluster();
  apply(tree, Edit().set("cluster", cluster::FunctionalLevel, level).done());
  for (const std::string name : {"a", "b"})
    EXPECT_TRUE(run(tree, stack_resource(name, "physical-disk").with("Device", "naa.600" + name)));
  return tree;
}

Asked mirror_on(const std::string& dependencies) {
  return stack_resource("m", "md-mirror").with("ArrayName", "m").with("Dependencies", dependencies);
}

Asked luks_with(const std::string& key_file) {
  return stack_resource("v", "luks").with("VolumeName", "v").with("KeyFile", key_file);
}

TEST(StorageStacks, NeedFunctionalLevel4) {
  Tree tree = cluster_with_two_disks(3);
  EXPECT_FALSE(run(tree, mirror_on("a|b")));
  EXPECT_FALSE(run(tree, luks_with("/etc/key")));
}

TEST(StorageStacks, TheHalvesOfAMirrorAreAlternatives) {
  Tree tree = cluster_with_two_disks();
  for (const char* wrong : {"a,b", "a|dbd", "a|b,dbd"}) EXPECT_FALSE(run(tree, mirror_on(wrong))) << wrong;
  EXPECT_TRUE(run(tree, mirror_on("a|b")));
}

TEST(StorageStacks, BelowLevel5AForcedStartRecordsItsHalf) {
  Tree tree = cluster_with_two_disks();
  ASSERT_TRUE(run(tree, mirror_on("a|b")));
  apply(tree, Edit().set("cluster", cluster::FunctionalLevel, 4).done());
  const auto force = [&](const char* mirror, const char* disk) {
    return run(tree, Asked(api::Command::RESOURCE_ONLINE, mirror).with("Survivor", disk));
  };
  for (const char* wrong : {"disk", "m", "none", "", "a/Parameters"})
    EXPECT_FALSE(force("m", wrong)) << wrong;
  EXPECT_FALSE(force("dbd", "a"));
  ASSERT_TRUE(force("m", "b"));
  const auto record = MirrorRecord::parse(tree.get("resources/m", resource::Chosen));
  EXPECT_EQ(record.survivor, "naa.600b");
  EXPECT_EQ(record.forced, "naa.600b");

  apply(tree, Edit()
                  .set("groups/db", group::Owner, 1)
                  .set("groups/db", group::Generation, 1)
                  .set("resources/m", resource::State, 2)
                  .set("resources/m", resource::StateGeneration, 1)
                  .done());
  EXPECT_FALSE(force("m", "a")) << "the mirror is online";
}

TEST(StorageStacks, AForcedStartIsARequestThatOtherCommandsEnd) {
  using C = api::Command;
  for (const Asked& other :
       {Asked(C::GROUP_OFFLINE, "db"), Asked(C::RESOURCE_OFFLINE, "b"), Asked(C::RESOURCE_ONLINE, "m"),
        Asked(C::RESOURCE_ONLINE, "m").with("WithdrawSurvivor", "1"),
        Asked(C::RESOURCE_SET, "b").with("Device", "naa.600c")}) {
    Tree tree = cluster_with_two_disks();
    apply(tree, Edit().set("cluster", cluster::FunctionalLevel, 5).done());
    ASSERT_TRUE(run(tree, mirror_on("a|b")));
    ASSERT_TRUE(run(tree, Asked(C::RESOURCE_ONLINE, "m").with("Survivor", "b")));
    EXPECT_EQ(tree.get("resources/m", resource::Chosen), "");
    EXPECT_EQ(tree.get("resources/m", resource::SurvivorRequest), "b");
    ASSERT_TRUE(run(tree, other));
    EXPECT_EQ(tree.get("resources/m", resource::SurvivorRequest), "");
  }
}

TEST(StorageStacks, ANewDeviceWithdrawsTheGuarantee) {
  Tree tree = cluster_with_two_disks();
  ASSERT_TRUE(run(tree, mirror_on("a|b")));
  const MirrorRecord record{.synced = {"naa.600a", "naa.600b"}, .current = {"naa.600a", "naa.600b"}};
  apply(tree, Edit().set("resources/m", resource::Chosen, record.text()).done());
  ASSERT_TRUE(run(tree, Asked(api::Command::RESOURCE_SET, "b").with("Device", "naa.600c")));
  EXPECT_EQ(tree.get("resources/m", resource::Chosen), MirrorRecord{.synced = record.synced}.text());
}

TEST(StorageStacks, TheOnlyCompleteHalfIsProtected) {
  Tree tree = cluster_with_two_disks();
  ASSERT_TRUE(run(tree, mirror_on("a|b")));
  Edit online;
  online.set("groups/db", group::Owner, 1)
      .set("groups/db", group::Generation, 1)
      .set("groups/db", group::PersistentState, true);
  for (const char* key : {"resources/a", "resources/b", "resources/m"})
    online.set(key, resource::State, 2)
        .set(key, resource::StateGeneration, 1)
        .set(key, resource::PersistentState, true);
  apply(tree, online.set("resources/m", resource::Published, std::vector<std::string>{"OnlyCopy=b"}).done());
  EXPECT_FALSE(run(tree, Asked(api::Command::RESOURCE_OFFLINE, "b")));
  EXPECT_FALSE(run(tree, Asked(api::Command::RESOURCE_SET, "b").with("Device", "naa.600c")));
  EXPECT_TRUE(run(tree, Asked(api::Command::RESOURCE_SET, "b").with("RestartThreshold", "2")));

  EXPECT_FALSE(run(tree, Asked(api::Command::RESOURCE_SET, "m").with("Dependencies", "a|disk")));

  using List = std::vector<std::string>;
  apply(tree, Edit()
                  .set("resources/m", resource::Published,
                       List{"Warning=The mirror is degraded: only 'b' has all data."})
                  .done());
  EXPECT_FALSE(run(tree, Asked(api::Command::RESOURCE_OFFLINE, "b"))) << "as published by 0.3.0";
  apply(tree, Edit()
                  .unset("resources/m", resource::Published)
                  .set("resources/a", resource::Published, List{"Unreachable=1"})
                  .done());
  EXPECT_FALSE(run(tree, Asked(api::Command::RESOURCE_OFFLINE, "b")));
  apply(tree, Edit()
                  .unset("resources/a", resource::Published)
                  .set("resources/a", resource::PendingChanges, List{"Device"})
                  .done());
  EXPECT_FALSE(run(tree, Asked(api::Command::RESOURCE_OFFLINE, "b")));

  apply(tree, Edit()
                  .set("resources/m", resource::Published, List{"OnlyCopy=a"})
                  .set("resources/a", resource::Published, List{"Identity=naa.600d"})
                  .done());
  EXPECT_FALSE(run(tree, Asked(api::Command::RESOURCE_RESTART, "a")));
  EXPECT_TRUE(run(tree, Asked(api::Command::RESOURCE_SET, "a").with("Device", "naa.600d"))) << "the way back";

  apply(
      tree,
      Edit().unset("resources/a", resource::PendingChanges).unset("resources/m", resource::Published).done());
  EXPECT_FALSE(run(tree, Asked(api::Command::RESOURCE_SET, "b").with("Device", "naa.600c")))
      << "the disk is in use";
  EXPECT_TRUE(run(tree, Asked(api::Command::RESOURCE_OFFLINE, "a")));
  EXPECT_FALSE(run(tree, Asked(api::Command::RESOURCE_OFFLINE, "b"))) << "the other half is about to stop";
  EXPECT_TRUE(run(tree, Asked(api::Command::RESOURCE_OFFLINE, "b").force()));
}

TEST(StorageStacks, ALuksKeyIsNeverCheckpointed) {
  Tree tree = cluster_with_two_disks();
  const auto checkpoint = [&](const char* path) {
    return run(tree, Asked(api::Command::RESOURCE_SET, "dbd").with("CheckpointFiles", path));
  };
  ASSERT_TRUE(checkpoint("/etc/app"));
  EXPECT_FALSE(run(tree, luks_with("/etc/app/key")));
  EXPECT_FALSE(run(tree, luks_with("passphrase")));
  ASSERT_TRUE(run(tree, luks_with("/etc/keys/v")));
  for (const char* path : {"/etc/keys/v", "/etc/keys/", "/etc/app/../keys"})
    EXPECT_FALSE(checkpoint(path)) << path;
  EXPECT_TRUE(checkpoint("/etc/keys/v2"));
}

}  // namespace
}  // namespace holdfast::core
