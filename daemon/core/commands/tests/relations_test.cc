// Tests the configuration and the explanation of related and parallel groups. `holdfast-sim --relations`
// tests their behaviour over time.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/commands/tests/test_cluster.h"
#include "core/explain/forecast.h"
#include "core/failover/placement/placement_text.h"
#include "core/failover/scheduler/group_scheduler.h"
#include "core/status/status.h"
#include "model/configuration/configuration.h"
#include "model/schema/conflicts.h"
#include "model/schema/schema.h"
#include "model/state/group_state.h"

#include <utility>

namespace holdfast::core {
namespace {

using namespace testing_cluster;
using C = api::Command;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// Three nodes and a real scheduler. Resources run only when a test says so.
class RelatedGroups : public ::testing::Test, public FailoverHost {
 protected:
  RelatedGroups() {
    apply(tree, Edit().set("cluster", cluster::FunctionalLevel, 4).done());
    scheduler_.on_view({}, {}, up, Instant{1});
    for (const char* name : {"a", "b", "c"}) create(name);
    create("p", "Parallel", "1");
  }

  std::string refusal(const Asked& asked) {
    const Status status = run(tree, asked, up);
    if (!status) return status.error().message;
    schedule();
    return {};
  }
  void must(const Asked& asked) { ASSERT_EQ(refusal(asked), ""); }
  std::string set(const char* group, const char* property, const char* value) {
    return refusal(Asked(C::GROUP_SET, group).with(property, value));
  }
  static Asked program(const std::string& name, const std::string& group) {
    return Asked(C::RESOURCE_CREATE, name)
        .with("Group", group)
        .with("Type", "generic-program")
        .with("CommandLine", "/bin/app");
  }
  void create(const std::string& name, const char* property = "Description", const char* value = "test") {
    must(Asked(C::GROUP_CREATE, name).with(property, value));
    must(program(name + "1", name));
  }
  void schedule() {
    for (int turn = 0; turn < 4; ++turn) {
      scheduler_.look_again();
      scheduler_.evaluate(Instant{1'000'000'000'000});
    }
    const Status valid = check_schema(tree);
    EXPECT_TRUE(valid) << valid.error().message;
  }
  void report(const std::string& group, ResourceState state, uint64_t owner = 0) {
    Edit edit;
    if (owner != 0) edit.set(group_path(group), group::Owner, owner).unset(group_path(group), group::MoveTo);
    for (const auto& name : tree.resources_of(group))
      edit.set(resource_path(name), resource::State, static_cast<uint64_t>(state))
          .set(resource_path(name), resource::StateGeneration,
               tree.get(group_path(group), group::Generation));
    apply(tree, edit.done());
  }
  std::string apply_file(const Configuration& wanted) {
    api::Apply request;
    for (auto& command : difference(configuration_of(tree), wanted))
      *request.add_commands() = std::move(command);
    const auto plan = plan_apply(tree, request, context(up));
    if (!plan) return plan.error().message;
    apply(tree, plan->transaction);
    schedule();
    return {};
  }
  api::Explanation why(const char* group) {
    api::WhyRequest request;
    request.set_group(group);
    return explain({tree, up, testing_cluster::wall_time_ms, {}}, request, {}).value();
  }
  api::Forecast what_if_fails(const char* node) {
    api::WhatIf request;
    request.add_fail(node);
    return forecast({tree, up, testing_cluster::wall_time_ms, {}}, request, "test").value();
  }

  Tree tree = small_cluster();
  NodeSet up{7};

 private:
  const Tree& database() const override { return tree; }
  NodeId self() const override { return NodeId{1}; }
  NodeSet members() const override { return up; }
  bool is_locker() const override { return true; }
  bool ready() const override { return true; }
  uint64_t wall_time_ms() const override { return testing_cluster::wall_time_ms; }
  Instant guard_until() const override { return {}; }
  uint16_t cluster_tag() const override { return 0; }
  Load load_of(NodeId) const override { return {}; }
  bool sound(NodeId) const override { return true; }
  void propose(const Transaction& transaction, std::string,
               std::function<void(const Status&)> done) override {
    const Status legal = tree.check(transaction);
    if (legal) apply(tree, transaction);
    if (done) done(legal);
  }
  void order(monitor::Order) override {}
  void event(std::string, std::string, std::string, std::string, std::string) override {}

  GroupScheduler scheduler_{*this};
};

TEST_F(RelatedGroups, NeedFunctionalLevel4) {
  apply(tree, Edit().set("cluster", cluster::FunctionalLevel, 3).done());
  for (const char* property : {"Requires", "SameNodeAs", "ApartFrom", "PreferApartFrom"})
    EXPECT_THAT(set("a", property, "b"), HasSubstr("functional level 4"));
  EXPECT_THAT(refusal(Asked(C::GROUP_CREATE, "q").with("Parallel", "1")), HasSubstr("functional level 4"));
}

TEST_F(RelatedGroups, CyclesAndContradictionsAreRefused) {
  EXPECT_THAT(set("a", "Requires", "a"), HasSubstr("the group itself"));
  EXPECT_THAT(set("a", "Requires", "x"), HasSubstr("does not exist"));
  EXPECT_THAT(set("a", "Requires", "b,b"), HasSubstr("twice"));
  EXPECT_THAT(set("a", "Requires", "p@n1"), HasSubstr("is an instance"));
  EXPECT_THAT(set("a", "SameNodeAs", "p"), HasSubstr("is parallel"));
  EXPECT_THAT(set("p", "Requires", "a"), HasSubstr("would restart the instances"));
  EXPECT_THAT(refusal(Asked(C::GROUP_CREATE, "d").with("ApartFrom", "x")), HasSubstr("does not exist"));
  EXPECT_EQ(set("b", "Requires", "a"), "");
  for (const char* property : {"Requires", "Dependencies", "ApartFrom"})
    EXPECT_THAT(set("a", property, "b"), HasSubstr("cycle: a -> b -> a"));
  EXPECT_EQ(set("c", "SameNodeAs", "a"), "");
  EXPECT_THAT(set("a", "PreferApartFrom", "c"), HasSubstr("cycle: a -> c -> a"));
  EXPECT_THAT(set("c", "ApartFrom", "b"), HasSubstr("cannot have ApartFrom"));
  EXPECT_EQ(set("a", "AntiAffinityClassNames", "x"), "");
  EXPECT_THAT(set("c", "AntiAffinityClassNames", "x"), HasSubstr("anti-affinity class 'x'"));
  must(Asked(C::RESOURCE_SET, "a1").with("PossibleOwners", "n1"));
  EXPECT_THAT(refusal(Asked(C::RESOURCE_SET, "c1").with("PossibleOwners", "n2")), HasSubstr("in common"));
  must(Asked(C::RESOURCE_SET, "b1").with("PossibleOwners", "n1"));
  EXPECT_THAT(set("b", "ApartFrom", "a"), HasSubstr("only one possible owner"));
}

TEST_F(RelatedGroups, ChainsHaveALimit) {
  std::string last = "a";
  for (size_t i = 0; i < failover::relation_depth_max; ++i)
    must(Asked(C::GROUP_CREATE, "g" + std::to_string(i))
             .with("Requires", std::exchange(last, "g" + std::to_string(i))));
  EXPECT_THAT(set("b", "Requires", last.c_str()), HasSubstr("more than 32"));
}

TEST_F(RelatedGroups, AFileIsCheckedAsAWhole) {
  Configuration wanted = configuration_of(tree);
  wanted.groups["a"]["Requires"] = list_value({"z"});
  wanted.groups["z"]["SameNodeAs"] = text_value("b");
  EXPECT_EQ(apply_file(wanted), "");
  wanted.groups["z"]["Requires"] = list_value({"a"});
  EXPECT_THAT(apply_file(wanted), HasSubstr("cycle"));
  wanted.groups["a"].erase("Requires");
  EXPECT_EQ(apply_file(wanted), "");
  wanted.groups["a"]["ApartFrom"] = list_value({"c"});
  wanted.groups["b"]["Requires"] = list_value({"db"});
  EXPECT_EQ(apply_file(wanted), "");
  wanted.groups.erase("db");
  wanted.resources.erase("dbd");
  EXPECT_THAT(apply_file(wanted), HasSubstr("names 'db', which does not exist"));
}

TEST_F(RelatedGroups, CommandsRespectRelations) {
  report("a", ResourceState::online, 1);
  report("b", ResourceState::online, 1);
  report("c", ResourceState::online, 2);
  EXPECT_EQ(set("b", "SameNodeAs", "a"), "");
  EXPECT_THAT(refusal(Asked(C::GROUP_MOVE, "b", "n3").force()), HasSubstr("SameNodeAs"));
  EXPECT_EQ(set("c", "PreferApartFrom", "a"), "");
  EXPECT_THAT(refusal(Asked(C::GROUP_MOVE, "c", "n1")), HasSubstr("would move away again"));
  must(Asked(C::RESOURCE_SET, "b1").with("PossibleOwners", "n1,n2"));
  EXPECT_THAT(refusal(Asked(C::GROUP_MOVE, "a", "n3")), HasSubstr("'b' must move too"));
  must(Asked(C::NODE_PAUSE, "n1").with("Drain", "1"));
  EXPECT_EQ(tree.get("groups/a", group::MoveTo), 2u);
  EXPECT_EQ(tree.get("groups/b", group::MoveTo), 2u);

  EXPECT_EQ(set("c", "Requires", "db"), "");
  EXPECT_THAT(refusal(Asked(C::GROUP_ONLINE, "c")), HasSubstr("required group 'db' is offline"));
  must(Asked(C::RESOURCE_DELETE, "dbd"));
  EXPECT_THAT(refusal(Asked(C::GROUP_DELETE, "db")), HasSubstr("Requires of group 'c'"));
  must(Asked(C::GROUP_DELETE, "db").force());
  EXPECT_THAT(tree.get("groups/c", group::Requires), IsEmpty());
}

TEST_F(RelatedGroups, WhatIfCallsAWaitForDependenciesADelay) {
  up = NodeSet(3);
  report("b", ResourceState::online, 2);
  EXPECT_EQ(set("b", "Dependencies", "a"), "");
  apply(tree, Edit().set("groups/a", group::PersistentState, false).done());
  EXPECT_THAT(what_if_fails("n2").warnings(),
              ElementsAre(HasSubstr("'b' would start only after GroupDependencyTimeout")));
}

TEST_F(RelatedGroups, WhyAndWhatIfNameTheRelation) {
  up = NodeSet(3);
  report("a", ResourceState::online, 1);
  report("b", ResourceState::online, 2);
  report("c", ResourceState::online, 2);
  EXPECT_EQ(set("b", "ApartFrom", "a"), "");
  EXPECT_EQ(set("c", "Requires", "a"), "");
  EXPECT_THAT(what_if_fails("n1").warnings(),
              ElementsAre(HasSubstr("'b' would stay offline: node 'n2' has group 'a' (ApartFrom)"),
                          HasSubstr("'c' would restart: the required group 'a'")));
  EXPECT_EQ(why("b").nodes(0).why(), "has group 'a' (ApartFrom)");
  must(Asked(C::GROUP_OFFLINE, "a"));
  EXPECT_THAT(why("a").because(), Contains(HasSubstr("stops after group 'c'")));
  report("c", ResourceState::offline);
  EXPECT_THAT(why("c").because(), Contains("the required group 'a' was taken offline"));
}

TEST_F(RelatedGroups, TheStoredQuestionReplays) {
  report("a", ResourceState::online, 1);
  report("b", ResourceState::online, 2);
  report("c", ResourceState::online, 3);
  EXPECT_EQ(set("a", "Requires", "p"), "");
  EXPECT_EQ(set("b", "ApartFrom", "a"), "");
  EXPECT_EQ(set("c", "PreferApartFrom", "a"), "");
  const PlacementSnapshot snapshot(tree, up, testing_cluster::wall_time_ms, {});
  for (const char* group : {"a", "b", "c"}) {
    const auto question = snapshot.joint_question(group, PlacementCause::relation, {});
    const auto parsed = parse_question(to_text(question));
    ASSERT_TRUE(parsed) << parsed.error().message;
    EXPECT_EQ(place(*parsed).text(), place(question).text());
  }
  EXPECT_EQ(place(snapshot.joint_question("a", PlacementCause::manual, NodeSet::of(NodeId{1}))).chosen,
            NodeId{3});
}

TEST_F(RelatedGroups, ParallelGroupsRefuseSharedObjects) {
  EXPECT_THAT(refusal(Asked(C::RESOURCE_CREATE, "x")
                          .with("Group", "p")
                          .with("Type", "ip-address")
                          .with("Address", "192.0.2.77")),
              HasSubstr("cannot run on several nodes"));
  EXPECT_THAT(refusal(Asked(C::RESOURCE_CREATE, "x")
                          .with("Group", "p")
                          .with("Type", "physical-disk")
                          .with("Device", "naa.5001")),
              HasSubstr("cannot run on several nodes"));
  EXPECT_THAT(refusal(Asked(C::RESOURCE_SET, "p1").with("CheckpointFiles", "/etc/x")),
              HasSubstr("never moves"));
  EXPECT_THAT(refusal(Asked(C::RESOURCE_MOVE, "dbd", "p")), HasSubstr("is parallel"));
  EXPECT_THAT(refusal(Asked(C::GROUP_MOVE, "p@n1", "n2")), HasSubstr("is parallel"));
  EXPECT_THAT(refusal(Asked(C::GROUP_CREATE, "P@n9")), HasSubstr("reserved"));
  EXPECT_THAT(set("p@n1", "Description", "x"), HasSubstr("is an instance"));
  EXPECT_THAT(set("p", "Parallel", "0"), HasSubstr("has resources"));
  Transaction raw = Edit().set("resources/p1@n1/Parameters", "CommandLine", "/bin/other").done();
  EXPECT_FALSE(hold_to_schema(tree, &raw));
}

TEST_F(RelatedGroups, InstancesFollowTheDefinitionAndTheNodes) {
  must(Asked(C::RESOURCE_CREATE, "p2")
           .with("Group", "p")
           .with("Type", "systemd-unit")
           .with("Unit", "one.service")
           .with("Dependencies", "p1"));
  EXPECT_THAT(tree.get("resources/p2@n2", resource::Dependencies), ElementsAre("p1@n2"));
  must(Asked(C::RESOURCE_SET, "p2").with("Unit", "two.service").with("RestartThreshold", "7"));
  EXPECT_EQ(tree.text("resources/p2@n3/Parameters", "Unit"), "two.service");
  EXPECT_EQ(tree.get("resources/p2@n3", resource::RestartThreshold), 7u);
  EXPECT_THAT(unsafe_settings(tree), IsEmpty());
  EXPECT_FALSE(configuration_of(tree).groups.contains("p@n1"));
  EXPECT_FALSE(configuration_of(tree).resources.contains("p1@n1"));

  must(Asked(C::NODE_ADD, "n4").with("Addresses", "lan=192.0.2.4"));
  EXPECT_EQ(tree.get("groups/p@n4", group::Owner), 4u);
  must(Asked(C::NODE_EVICT, "n4"));
  EXPECT_FALSE(tree.exists("groups/p@n4") || tree.exists("resources/p1@n4"));

  report("p@n3", ResourceState::online);
  must(Asked(C::RESOURCE_SET, "p1").with("PossibleOwners", "n1,n2"));
  EXPECT_TRUE(tree.get("groups/p@n3", group::Retired));
  report("p@n3", ResourceState::offline);
  schedule();
  EXPECT_FALSE(tree.exists("groups/p@n3"));

  report("p@n1", ResourceState::online);
  must(Asked(C::GROUP_OFFLINE, "p"));
  EXPECT_FALSE(tree.get("groups/p@n2", group::PersistentState));
  EXPECT_THAT(refusal(Asked(C::GROUP_DELETE, "p").force()), HasSubstr("is Online"));
  report("p@n1", ResourceState::offline);
  must(Asked(C::GROUP_DELETE, "p").force());
  EXPECT_FALSE(tree.exists("groups/p@n1") || tree.exists("resources/p2@n2"));
}

TEST_F(RelatedGroups, TheStatusSumsUpTheInstancesOfMembers) {
  const auto states = [&] {
    api::Status status;
    fill_status(tree, up, NodeId{1}, NodeId{1}, false, &status);
    std::vector<std::string> lines;
    for (const auto& group : status.groups())
      if (group.parallel() || group.instance_of() == "p")
        lines.push_back(group.name() + " " + group.state_text());
    return lines;
  };
  report("p@n1", ResourceState::online);
  report("p@n2", ResourceState::online);
  EXPECT_THAT(states(), ElementsAre("p PartialOnline", "p@n1 Online", "p@n2 Online", "p@n3 Offline"));
  up = NodeSet(3);
  EXPECT_THAT(states(), ElementsAre("p Online", "p@n1 Online", "p@n2 Online"));
}

}  // namespace
}  // namespace holdfast::core
