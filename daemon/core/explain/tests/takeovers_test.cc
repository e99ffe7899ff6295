// The status, `why`, `whatif` and the commands take their answer about a takeover from one function.
#include "core/failover/takeover/takeovers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/commands/tests/test_cluster.h"
#include "core/explain/forecast.h"
#include "core/failover/placement/start_hindrance.h"
#include "proto/published.h"

namespace holdfast::core {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing_cluster::Asked;

// Has the nodes n1, n2 and n3. Each group has one program of the same name.
struct TakeoverTest : testing::Test {
  using C = api::Command;
  using Properties = std::map<std::string, std::string>;

  TakeoverTest() {
    change(Edit().remove("groups").remove("resources").set("cluster", "FunctionalLevel", uint64_t{6}));
  }
  void change(const Edit& edit) { testing_cluster::apply(tree, edit.done()); }
  void must(const Asked& asked) {
    const Status status = testing_cluster::run(tree, asked, members);
    ASSERT_TRUE(status) << status.error().text();
  }
  void add(const std::string& name, uint64_t owner, const Properties& of_group = {},
           const Properties& of_resource = {}) {
    Asked group(C::GROUP_CREATE, name), resource(C::RESOURCE_CREATE, name);
    resource.with("Group", name).with("Type", "generic-program").with("CommandLine", "/bin/app");
    for (const auto& [property, value] : of_group) group.with(property, value);
    for (const auto& [property, value] : of_resource) resource.with(property, value);
    must(group);
    must(resource);
    change(Edit()
               .set(group_path(name), group::Owner, owner)
               .set(group_path(name), group::Generation, uint64_t{1})
               .set(resource_path(name), resource::State, uint64_t{2})
               .set(resource_path(name), resource::StateGeneration, uint64_t{1}));
    for (const NodeId node : members) {
      Edit edit;
      write_evidence(tree, node, group_versions(tree), &edit);
      change(edit);
    }
  }
  void stop(const std::string& name) {
    must(Asked(C::GROUP_OFFLINE, name));
    change(Edit().set(resource_path(name), resource::State, uint64_t{3}));
  }
  void fail_on(const std::string& name, int node) {
    change(Edit().set(group_path(name), group::NodeFailures,
                      std::vector<std::string>{fmt::format("{}/{}", node, testing_cluster::wall_time_ms)}));
  }
  ClusterContext context() const {
    return {.tree = tree, .members = members, .wall_ms = testing_cluster::wall_time_ms, .live = live};
  }

  // Returns the problem of the group, after comparing the answers of `why` and `whatif`.
  std::string problem_of(const std::string& group) {
    const auto risk = Takeovers(context()).after_any_failure(group).risk;
    api::WhyRequest about;
    about.set_group(group);
    const api::Explanation why = *explain(context(), about, {});
    EXPECT_EQ(why.protection().problem(), risk ? risk->text : "");
    bool has_standby = false, has_outage = false;
    for (const auto& node : why.nodes())
      has_standby = has_standby || (node.node() != why.owner() && node.problem().empty());
    for (const NodeId node : members) {
      api::WhatIf supposed;
      supposed.add_fail(node_name(tree, node));
      const api::Forecast preview = *forecast(context(), supposed, "root");
      for (const auto& outage : preview.outages()) has_outage = has_outage || outage.group() == group;
    }
    EXPECT_EQ(has_standby, !risk);
    EXPECT_EQ(has_outage, risk.has_value());
    return why.protection().problem();
  }
  Result<CommandPlan> plan(const Asked& asked) const {
    CommandContext with = testing_cluster::context(members);
    with.live = live;
    return plan_command(tree, asked.command, with);
  }
  std::string refusal_of(const Asked& asked) const {
    const auto planned = plan(asked);
    return planned ? "" : planned.error().message;
  }

  Tree tree = testing_cluster::small_cluster();
  NodeSet members{3};
  LiveFacts live;
  const Asked stop_n1{C::NODE_STOP, "n1"}, drain_n1 = Asked(C::NODE_PAUSE, "n1").with("Drain", "1");
};

TEST_F(TakeoverTest, CoversTheSettingsOfAGroupAndOfTheGroupsThatItNeeds) {
  add("plain", 1);
  add("manual", 1, {{"Priority", "0"}});
  add("pinned", 1, {}, {{"PossibleOwners", "n1"}});
  add("requires", 1, {{"Requires", "pinned"}});
  add("remote", 2, {{"Requires", "pinned"}});
  add("after", 1, {{"Dependencies", "pinned"}});
  add("follower", 1, {{"SameNodeAs", "pinned"}});
  add("kept", 1);
  must(Asked(C::CLUSTER_MAINTENANCE, "resource:kept").with("Maintenance", "1"));
  EXPECT_EQ(problem_of("plain"), "");
  EXPECT_THAT(problem_of("manual"), HasSubstr("Priority=0"));
  EXPECT_THAT(problem_of("pinned"), HasSubstr("node 'n2' is not a possible owner"));
  for (const char* name : {"requires", "remote", "after"})
    EXPECT_EQ(problem_of(name), "the needed group 'pinned' would be down without node 'n1'") << name;
  EXPECT_THAT(problem_of("follower"), HasSubstr("group 'pinned' must move too"));
  EXPECT_THAT(problem_of("kept"), HasSubstr("is in maintenance"));
}

TEST_F(TakeoverTest, CountsTheGroupsThatMoveAtTheSameTime) {
  add("a", 1, {{"AntiAffinityClassNames", "db"}});
  add("b", 1, {{"AntiAffinityClassNames", "db"}});
  change(Edit().set("cluster", "ClusterEnforcedAntiAffinity", uint64_t{1}));
  EXPECT_EQ(problem_of("a"), "");
  EXPECT_THAT(problem_of("b"), HasSubstr("node 'n2' runs a group of the same anti-affinity class"));
}

TEST_F(TakeoverTest, AGroupLeavesABadFirstChoiceOnlyWithinItsThreshold) {
  members = NodeSet(7);
  add("free", 1, {{"PreferredOwners", "n1,n3,n2"}});
  add("bound", 1, {{"PreferredOwners", "n1,n3,n2"}, {"FailoverThreshold", "0"}});
  for (const char* name : {"free", "bound"}) fail_on(name, 3);
  EXPECT_EQ(problem_of("free"), "");
  EXPECT_EQ(Takeovers(context()).after_any_failure("free").to, NodeId{2});
  EXPECT_EQ(problem_of("bound"), "a takeover would choose node 'n3', which has failed to run 'bound'");
}

TEST_F(TakeoverTest, PendingChecksAreAwaitedUntilTheyAreOverdue) {
  add("db", 1);
  change(Edit().set("nodes/2", node::Joins, uint64_t{9}));
  EXPECT_EQ(problem_of("db"), "node 'n2' is being checked");
  EXPECT_EQ(plan(stop_n1)->pending_checks, "node 'n2' is being checked");
  EXPECT_EQ(plan(Asked(stop_n1).force())->pending_checks, "");
  live.overdue = NodeSet(2);
  EXPECT_THAT(problem_of("db"), HasSubstr("within two minutes"));
  EXPECT_EQ(plan(stop_n1)->pending_checks, "");
  EXPECT_THAT(plan(stop_n1)->warnings, ElementsAre(HasSubstr("within two minutes")));
}

TEST_F(TakeoverTest, OnlyTheFirstListOfNeedsIsAwaited) {
  add("db", 1);
  const auto problem_with = [&](const std::vector<std::string>& published) {
    change(Edit().set(resource_path("db"), resource::Published, published));
    Edit edit;
    write_evidence(tree, NodeId{2}, group_versions(tree), &edit);
    change(edit);
    return problem_of("db");
  };
  EXPECT_EQ(problem_with({"AwaitedNeeds=a"}), "node 'n2' is being checked");
  EXPECT_EQ(problem_with({"AwaitedNeeds=a", "Needs=a"}), "");
  EXPECT_EQ(problem_with({"AwaitedNeeds=b", "Needs=a"}), "node 'n2' is being checked");
  EXPECT_EQ(problem_with({}), "");
}

TEST_F(TakeoverTest, AKnownProblemRefusesAndAPastFailureWarns) {
  add("db", 1);
  fail_on("db", 2);
  for (const Asked& asked : {stop_n1, drain_n1})
    EXPECT_THAT(plan(asked)->warnings, ElementsAre(HasSubstr("node 'n2' has failed to run 'db'")));
  change(Edit()
             .set("nodes/2", node::Unreachable, std::vector<std::string>{"db"})
             .set("nodes/2", node::ReadinessProblems, std::vector<std::string>{"db/the program is missing"}));
  for (Asked asked : {stop_n1, drain_n1}) {
    EXPECT_THAT(refusal_of(asked),
                HasSubstr("node 'n2' is not ready for resource 'db': the program is missing"));
    EXPECT_THAT(plan(asked.force())->warnings, ElementsAre(HasSubstr("would not continue")));
  }
}

TEST_F(TakeoverTest, AMoveIsRefusedIfTheGroupMayNotStartAgain) {
  add("db", 1);
  Asked move(C::GROUP_MOVE, "db", "n2");
  change(Edit().set(resource_path("db"), resource::Published,
                    std::vector{std::string(published_name::start_problem) + "=the program is missing"}));
  EXPECT_THAT(refusal_of(move), HasSubstr("may not start again"));
  EXPECT_THAT(plan(move.force())->warnings, ElementsAre(HasSubstr("may not start again")));
}

TEST_F(TakeoverTest, ARestartIsRefusedIfAResourceMayNotStartAgain) {
  add("db", 1);
  change(Edit().set(resource_path("db"), resource::Published,
                    std::vector{std::string(published_name::start_problem) + "=the program is missing"}));
  for (const auto verb : {C::GROUP_RESTART, C::RESOURCE_RESTART}) {
    Asked restart(verb, "db");
    EXPECT_THAT(refusal_of(restart), HasSubstr("may not start again: the program is missing"));
    EXPECT_TRUE(plan(restart.force()));
  }
  change(Edit().set(resource_path("db"), resource::PendingChanges, std::vector<std::string>{"CommandLine"}));
  EXPECT_TRUE(plan(Asked(C::RESOURCE_RESTART, "db")));
}

TEST_F(TakeoverTest, APreviewNamesTheMaintenanceThatPreventsAFailover) {
  add("db", 1);
  must(Asked(C::CLUSTER_MAINTENANCE, "group:db").with("Maintenance", "1"));
  api::WhatIf supposed;
  supposed.add_fail("n1");
  EXPECT_THAT(forecast(context(), supposed, "root")->moves(0).reason(), HasSubstr("is in maintenance"));
}

TEST_F(TakeoverTest, APreviewNamesTheReturnToADrainedNode) {
  add("db", 2);
  change(Edit().set("nodes/1", node::Paused, uint64_t{1}).set("nodes/1", node::Draining, uint64_t{1}));
  change(Edit().set("groups/db", group::ReturnTo, 1).set("groups/db", group::ReturnGeneration, 1));
  api::WhatIf supposed;
  supposed.add_fail("n2");
  const api::Forecast preview = *forecast(context(), supposed, "root");
  ASSERT_EQ(preview.moves_size(), 1);
  EXPECT_EQ(preview.moves(0).to(), "n1");
  EXPECT_THAT(preview.warnings(), ElementsAre(HasSubstr("would return to 'n1' only in the first 10 s")));
  EXPECT_THAT(problem_of("db"), HasSubstr("node 'n1' is paused"));
}

TEST_F(TakeoverTest, AnOfflineGroupWaitsForNoDependency) {
  add("dns", 1);
  add("app", 1, {{"Dependencies", "dns"}});
  for (const char* name : {"app", "dns"}) stop(name);
  EXPECT_EQ(problem_of("app"), "");
}

TEST_F(TakeoverTest, TheQuorumRefusesAStopAndWarnsADrain) {
  add("db", 2);
  live.cut_from_quorum = NodeSet(2);
  EXPECT_EQ(problem_of("db"), "no node besides 'n1' reaches the quorum");
  EXPECT_THAT(refusal_of(stop_n1), HasSubstr("no node besides 'n1' reaches the quorum"));
  EXPECT_THAT(plan(drain_n1)->warnings, ElementsAre(HasSubstr("no node besides 'n1' reaches the quorum")));
}

TEST_F(TakeoverTest, APlannedMoveDoesNotStopAServiceThatWouldWait) {
  add("dns", 2);
  add("db", 1);
  add("app", 2, {{"Requires", "db"}, {"Dependencies", "dns"}});
  stop("dns");
  EXPECT_THAT(refusal_of(Asked(C::GROUP_MOVE, "app", "n1")), HasSubstr("would wait for group 'dns'"));
  EXPECT_THAT(refusal_of(Asked(C::GROUP_MOVE, "db", "n2")),
              HasSubstr("would stop group 'app', which would wait"));
  EXPECT_THAT(refusal_of(drain_n1), HasSubstr("would wait for group 'dns'"));
  EXPECT_EQ(refusal_of(Asked(C::GROUP_MOVE, "db", "n2").force()), "");
}

TEST_F(TakeoverTest, TheTimeIncludesTheWaitsOfRequiredGroups) {
  add("db", 1, {{"GroupStartDelay", "30000"}});
  add("app", 1, {{"Requires", "db"}});
  for (const char* name : {"resources/db", "resources/app"})
    change(Edit().set(name, resource::OnlineMs, uint64_t{1000}));
  api::WhyRequest about;
  about.set_group("app");
  const api::Protection protection = explain(context(), about, {})->protection();
  EXPECT_EQ(protection.wait_ms(), 31'000U);
  EXPECT_EQ(protection.failover_ms(), 33'100U);
}

TEST_F(TakeoverTest, AStartNamesItsHindrance) {
  add("dns", 2);
  add("db", 1);
  add("app", 1, {{"Requires", "db"}, {"Dependencies", "dns"}});
  const Wait online{Wait::Kind::group_online, "app", {}};
  const auto expect = [&](WaitResult::Kind kind, const char* text) {
    const WaitResult result = judge(tree, members, online);
    EXPECT_EQ(result.kind, kind) << result.why;
    EXPECT_THAT(result.why, HasSubstr(text));
    EXPECT_THAT(start_hindrance(Situation(context()), "app").value_or(failover::Hindrance()).text(),
                HasSubstr(text));
  };
  change(Edit().set("resources/app", resource::State, uint64_t{3}));
  stop("dns");
  expect(WaitResult::Kind::pending, "waits for group 'dns' (Dependencies), which is Offline");
  change(
      Edit().set("resources/db", resource::State, uint64_t{3}).set("groups/db", "Maintenance", uint64_t{1}));
  expect(WaitResult::Kind::failed, "group 'db' is in maintenance");
  change(Edit()
             .unset("groups/db", "Maintenance")
             .set("resources/db", resource::State, uint64_t{4})
             .set("resources/db", "RestartAction", uint64_t{1}));
  expect(WaitResult::Kind::failed, "the required group 'db' has the failed resource 'db'");
}

}  // namespace
}  // namespace holdfast::core
