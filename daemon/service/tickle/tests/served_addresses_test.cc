#include "service/tickle/served_addresses.h"

#include <gtest/gtest.h>

#include "model/properties/fields.h"
#include "model/state/group_state.h"

namespace holdfast {
namespace {

using core::Edit;
using core::ResourceState;

class Served : public ::testing::Test {
 protected:
  void SetUp() override {
    Edit edit;
    edit.set("cluster", "FunctionalLevel", uint64_t{4});
    edit.set("groups/db", "Owner", uint64_t{1}).set("groups/db", "Generation", uint64_t{7});
    edit.set("resources/ip", "Type", "ip-address").set("resources/ip", "Group", "db");
    edit.set("resources/ip", "Published", std::vector<std::string>{"Address=10.0.0.1"});
    edit.set("resources/app", "Type", "generic-program").set("resources/app", "Group", "db");
    ASSERT_EQ(commit(edit), "");
  }
  // Returns the changes as text.
  std::string commit(const Edit& edit) {
    served_.follow(tree_.apply(edit.done(), Sequence{++sequence_}), tree_);
    const auto changes = served_.take_changes(tree_);
    std::string out;
    for (const auto& released : changes.released) out += "released " + released.address.to_string();
    for (const auto& served : changes.served)
      out += (served.is_ready ? "ready " : "starting ") + served.address.to_string();
    return out;
  }
  std::string report(const std::string& resource, ResourceState state) {
    const std::string path = core::resource_path(resource);
    return commit(
        Edit().set(path, "State", static_cast<uint64_t>(state)).set(path, "StateGeneration", uint64_t{7}));
  }

  core::Tree tree_;
  uint64_t sequence_ = 0;
  ServedAddresses served_{NodeId{1}};
};

TEST_F(Served, IsReadyWhenTheWholeGroupIsOnline) {
  EXPECT_EQ(report("ip", ResourceState::online), "starting 10.0.0.1");
  EXPECT_EQ(report("app", ResourceState::online_pending), "");
  EXPECT_EQ(report("app", ResourceState::online), "ready 10.0.0.1");
  EXPECT_EQ(report("ip", ResourceState::offline_pending), "released 10.0.0.1");
}

TEST_F(Served, DoesNotWaitForAFailedOrUnwantedResource) {
  report("ip", ResourceState::online);
  EXPECT_EQ(report("app", ResourceState::failed), "ready 10.0.0.1");
  EXPECT_EQ(report("app", ResourceState::offline), "starting 10.0.0.1");
  EXPECT_EQ(commit(Edit().set("resources/app", "PersistentState", uint64_t{0})), "ready 10.0.0.1");
}

TEST_F(Served, FollowsThePropertyTheLevelAndTheOwner) {
  report("ip", ResourceState::online);
  const std::tuple<std::string, const char*, uint64_t, uint64_t> switches[] = {
      {core::parameters_path("ip"), "TickleAcks", 0, 1},
      {"cluster", "FunctionalLevel", 3, 4},
      {"groups/db", "Owner", 2, 1}};
  for (const auto& [key, name, off, on] : switches) {
    EXPECT_EQ(commit(Edit().set(key, name, off)), "released 10.0.0.1") << name;
    EXPECT_EQ(commit(Edit().set(key, name, on)), "starting 10.0.0.1") << name;
  }
}

TEST_F(Served, SpreadsALargeUpdateOverSeveralCalls) {
  Edit edit;
  for (int i = 0; i < 1000; ++i) edit.set(fmt::format("groups/a{}", i), "Owner", uint64_t{1});
  edit.set("resources/ip", "State", uint64_t{2}).set("resources/ip", "StateGeneration", uint64_t{7});
  EXPECT_EQ(commit(edit), "");
  std::string later;
  for (int call = 0; call < 20; ++call) later += commit(Edit());
  EXPECT_EQ(later, "starting 10.0.0.1");
}

TEST_F(Served, ReleasesAnAddressThatLeavesItsGroup) {
  report("ip", ResourceState::online);
  EXPECT_EQ(commit(Edit().set("resources/ip", "Group", "other")), "released 10.0.0.1");
  EXPECT_EQ(commit(Edit().set("resources/ip", "Group", "db")), "starting 10.0.0.1");
  EXPECT_EQ(commit(Edit().remove("resources/ip")), "released 10.0.0.1");
}

}  // namespace
}  // namespace holdfast
