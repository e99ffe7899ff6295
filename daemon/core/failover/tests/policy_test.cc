// Tests the policies of groups and nodes on the fake cluster.
#include <gtest/gtest.h>

#include "core/failover/placement/placement_snapshot.h"
#include "core/failover/tests/fake_cluster.h"
#include "model/properties/bounds.h"
#include "model/state/facts.h"

namespace holdfast::core {
namespace {

using testing::FakeCluster;
using testing::make_groups;

constexpr uint64_t minute_ms = 60'000, hour_ms = 60 * minute_ms, day_ms = 24 * hour_ms;
using NameList = std::vector<std::string>;

struct Policy : ::testing::Test {
  static void form(FakeCluster& c, int count) {
    for (int id = 1; id <= count; ++id) c.start(id);
    c.run(Duration::milliseconds(100));
    make_groups(c, 1);
    ASSERT_TRUE(c.run_until([&] { return c.online("g1"); }, soon)) << c.text();
  }
  static int owner(const FakeCluster& c) { return static_cast<int>(c.owner("g1").value); }
  static bool comes_to(FakeCluster& c, int node, Duration limit = soon) {
    return c.run_until([&] { return owner(c) == node && c.online("g1"); }, limit);
  }
  static std::string reason(const FakeCluster& c) { return c.tip().text("groups/g1", "Reason"); }
  static void set(FakeCluster& c, const std::string& key, const std::string& name, uint64_t value) {
    c.command(std::move(Edit().set(key, name, value)));
    c.run(Duration::milliseconds(10));
  }
  static void prefer(FakeCluster& c, NameList names) {
    c.command(std::move(Edit()
                            .set("groups/g1", "PreferredOwners", std::move(names))
                            .set("groups/g1", "AutoFailbackType", uint64_t{1})));
    c.run(Duration::milliseconds(10));
  }
};

TEST_F(Policy, NodeThatLeavesAgainAndAgainIsAvoided) {
  FakeCluster c(3, 1);
  form(c, 3);
  const int flapping = owner(c) == 3 ? 2 : 3, good = 5 - flapping;
  const std::string node = "nodes/" + std::to_string(flapping);
  for (uint64_t i = 1; i <= 3; ++i) {
    c.kill(flapping);
    ASSERT_TRUE(c.run_until([&] { return c.tip().number(node, "Departures") == i; }, soon)) << c.text();
    c.start(flapping);
    const uint64_t life = c.tip().number(node, "Joins");
    ASSERT_TRUE(c.run_until([&] { return c.tip().number(node, "Joins") > life; }, soon)) << c.text();
  }
  EXPECT_GT(c.tip().number(node, "QuarantinedUntil"), c.nodes.at(1).wall_time_ms());
  if (owner(c) != 1) {
    set(c, "groups/g1", "MoveTo", 1);
    ASSERT_TRUE(comes_to(c, 1)) << c.text();
  }
  prefer(c, {"n1", "n" + std::to_string(flapping)});
  c.kill(1);
  ASSERT_TRUE(comes_to(c, good)) << c.text();
  EXPECT_NE(reason(c).find("is quarantined"), std::string::npos) << reason(c);
  c.kill(good);
  EXPECT_TRUE(comes_to(c, flapping)) << "better there than nowhere\n" << c.text();
}

TEST_F(Policy, QuarantineBeginsAndEndsAsItIsSet) {
  FakeCluster c(3, 24);
  form(c, 3);
  set(c, "cluster", "QuarantineThreshold", 1);
  set(c, "cluster", "QuarantineDuration", 60);
  const int first = owner(c);
  c.kill(first);
  ASSERT_TRUE(c.run_until([&] { return owner(c) != first && c.online("g1"); }, soon)) << c.text();
  const int second = owner(c), third = 6 - first - second;
  c.start(first);
  c.run(soon);
  prefer(c, {"n" + std::to_string(second), "n" + std::to_string(first), "n" + std::to_string(third)});
  const auto would_go_to = [&] {
    const PlacementSnapshot placement_snapshot(c.tip(), NodeSet(7), c.nodes.at(second).wall_time_ms(), {});
    return static_cast<int>(
        place(placement_snapshot.question("g1", {"app1"}, PlacementCause::manual,
                                          NodeSet::of(NodeId{static_cast<uint64_t>(second)}), {}))
            .chosen.value);
  };
  EXPECT_EQ(would_go_to(), third);
  c.wall_ms_at_0 -= 86'400'000;
  EXPECT_EQ(would_go_to(), first) << "the clock was a day ahead when it was put there";
  c.wall_ms_at_0 += 86'400'000;
  c.run(Duration::seconds(60));
  EXPECT_EQ(would_go_to(), first) << "it is over\n" << c.text();
}

// Node failures do not count, failures of resources do.
TEST_F(Policy, FailoverThresholdIsCountedInItsPeriod) {
  FakeCluster c(3, 25);
  form(c, 3);
  set(c, "groups/g1", "FailoverThreshold", 1);
  set(c, "groups/g1", "FailoverPeriod", 1);
  set(c, "resources/app1", "RestartThreshold", 0);
  const auto fails_over = [&] {
    const int from = owner(c);
    c.fail("app1");
    return c.run_until([&] { return owner(c) != from && c.online("g1"); }, soon);
  };
  EXPECT_TRUE(fails_over()) << c.text();
  c.run(Duration::seconds(3601));
  EXPECT_TRUE(fails_over()) << "another period\n" << c.text();
  EXPECT_FALSE(fails_over()) << "the second one in this period";
  EXPECT_EQ(c.tip().number("groups/g1", "Failed"), 1u);
}

TEST_F(Policy, OrderlyDeparturesDoNotCount) {
  FakeCluster c(2, 2);
  form(c, 2);
  const int other = 3 - owner(c);
  set(c, "nodes/" + std::to_string(other), "Stopping", 1);
  c.run(Duration::milliseconds(100));
  c.kill(other);
  c.run(soon);
  EXPECT_EQ(c.tip().number("nodes/" + std::to_string(other), "Departures"), 0u);
}

TEST_F(Policy, GroupWaitsForAPreferredOwnerWhenTheClusterStarts) {
  FakeCluster c(3, 3);
  form(c, 3);
  prefer(c, {"n2", "n3"});
  if (owner(c) != 2) set(c, "groups/g1", "MoveTo", 2);
  ASSERT_TRUE(comes_to(c, 2)) << c.text();
  for (bool comes : {true, false}) {
    const int last = owner(c);
    for (int id = 1; id <= 3; ++id) c.kill(id);
    c.start(1);
    c.run(Duration::seconds(100));
    ASSERT_EQ(owner(c), last) << c.text();
    EXPECT_FALSE(c.online("g1"));
    EXPECT_NE(reason(c).find("waits for a preferred owner: 'n2', 'n3'"), std::string::npos) << reason(c);
    if (comes) c.start(3);
    ASSERT_TRUE(comes_to(c, comes ? 3 : 1, Duration::seconds(30))) << c.text();
  }
  set(c, "cluster", "ClusterGroupWaitDelay", 0);
  c.run(soon);
  set(c, "groups/g1", "Owner", 2);  // as if it had run there last
  c.kill(1);
  c.start(1);
  EXPECT_TRUE(comes_to(c, 1)) << c.text();
}

TEST_F(Policy, GroupWaitsForNoPreferredOwnerThatHasJustDied) {
  FakeCluster c(3, 3);
  form(c, 3);
  prefer(c, {"n2"});
  if (owner(c) != 2) set(c, "groups/g1", "MoveTo", 2);
  ASSERT_TRUE(comes_to(c, 2)) << c.text();
  c.kill(2);
  c.run(soon);
  EXPECT_NE(owner(c), 2) << c.text();
  EXPECT_TRUE(c.online("g1")) << c.text();
}

TEST_F(Policy, FailedGroupIsTriedWhereWhatItLackedIsBack) {
  FakeCluster c(2, 6);
  form(c, 2);
  const int first = owner(c);
  const auto reaches = [&](int id, bool all) {
    const std::string node = "nodes/" + std::to_string(id);
    c.command(all ? std::move(Edit().unset(node, "Unreachable"))
                  : std::move(Edit().set(node, "Unreachable", NameList{"app1"})));
    c.run(Duration::milliseconds(10));
  };
  for (int back : {3 - first, 3 - first, first}) {
    for (int id : {1, 2}) reaches(id, false);
    c.command(std::move(Edit()
                            .set("groups/g1", "Failed", uint64_t{1})
                            .set("groups/g1", "FailedSince", c.nodes.at(1).wall_time_ms())));
    c.run(Duration::seconds(30));
    ASSERT_FALSE(c.online("g1")) << c.text();
    reaches(back, true);
    EXPECT_TRUE(comes_to(c, back)) << back << "\n" << c.text();
  }
}

TEST_F(Policy, GroupThatDoesNotStartWithTheClusterStaysOffline) {
  for (const char* property : {"ColdStartSetting", "Priority"}) {
    FakeCluster c(1, 4);
    form(c, 1);
    set(c, "groups/g1", property, property[0] == 'C' ? 1 : 0);
    c.run(soon);
    EXPECT_TRUE(c.online("g1")) << "it says something about the start only";
    c.kill(1);
    c.start(1);
    c.run(soon);
    EXPECT_FALSE(c.online("g1")) << property;
    EXPECT_FALSE(c.nodes.at(1).resources["disk1"].live) << property << "\n" << c.text();
    set(c, "groups/g1", "PersistentState", 1);
    EXPECT_TRUE(c.run_until([&] { return c.online("g1"); }, soon)) << c.text();
  }
}

TEST_F(Policy, WithoutDrainANodeThatStopsEndsItsGroups) {
  FakeCluster c(2, 5);
  form(c, 2);
  set(c, "cluster", "DrainOnShutdown", 0);
  const int first = owner(c);
  set(c, "nodes/" + std::to_string(first), "Stopping", 1);
  ASSERT_TRUE(c.run_until([&] { return c.nodes.at(first).manager->owns_nothing(); }, soon)) << c.text();
  EXPECT_EQ(owner(c), first);
  EXPECT_TRUE(c.nodes.at(first).manager->local_all_offline());
  c.kill(first);
  EXPECT_TRUE(comes_to(c, 3 - first)) << c.text();
}

TEST_F(Policy, WhatAnApplicationSaysCountsForFailoverFailbackAndDrain) {
  for (const char* said : {"Veto", "Score"}) {
    FakeCluster c(3, 6);
    form(c, 3);
    prefer(c, {"n1", "n2", "n3"});
    if (owner(c) != 1) set(c, "groups/g1", "MoveTo", 1);
    ASSERT_TRUE(comes_to(c, 1)) << c.text();
    set(c, "resources/app1/Feedback/2", said, said[0] == 'V' ? 1 : 10);
    c.kill(1);
    ASSERT_TRUE(comes_to(c, 3)) << c.text();
    EXPECT_NE(reason(c).find("resource 'app1'"), std::string::npos) << reason(c);
    // The preferred node returns, but feedback keeps the group away until it is withdrawn.
    set(c, "resources/app1/Feedback/1", said, said[0] == 'V' ? 1 : 10);
    c.start(1);
    c.run(failback_settled_after * 2);
    EXPECT_EQ(owner(c), 3) << c.text();
    if (said[0] == 'S') {
      c.command(std::move(Edit().remove("resources/app1/Feedback/1")));
      ASSERT_TRUE(comes_to(c, 1, Duration::seconds(30))) << c.text();
      set(c, "nodes/1", "Draining", 1);
      ASSERT_TRUE(comes_to(c, 3)) << c.text();
    }
  }
}

TEST_F(Policy, FailbackOnlyToANodeThatIsHeardEverywhere) {
  FakeCluster c(2, 7);
  form(c, 2);
  prefer(c, {"n2"});
  if (owner(c) != 2) set(c, "groups/g1", "MoveTo", 2);
  ASSERT_TRUE(comes_to(c, 2)) << c.text();
  c.kill(2);
  ASSERT_TRUE(comes_to(c, 1)) << c.text();
  c.unsound = NodeSet::of(NodeId{2});
  c.start(2);
  c.run(Duration::seconds(300));
  EXPECT_EQ(owner(c), 1);
  c.unsound = {};
  EXPECT_TRUE(comes_to(c, 2, failback_recheck_after + soon)) << c.text();
}

// 2026-03-29 is the Sunday on which Berlin's clocks go from 2:00 to 3:00; on 2026-10-25 they go from 3:00 to
// 2:00. `from` is when the preferred node returns, `opens` the first moment of the window after that, UTC.
struct Window {
  const char* what;
  uint64_t start, end;  // hours; 24: none
  NameList days;
  uint64_t from, opens;
};

TEST_F(Policy, FailbackHoursInLocalTimeOverWeeksAndClockChanges) {
  constexpr uint64_t march_28 = 1'774'656'000'000, october_24 = 1'792'800'000'000;  // Saturdays, 0:00 UTC
  const Window windows[] = {
      {"same day", 22, 23, {}, march_28 + 12 * hour_ms, march_28 + 21 * hour_ms},
      {"the night before the change is an hour shorter",
       4,
       5,
       {},
       march_28 + 12 * hour_ms,
       march_28 + day_ms + 2 * hour_ms},
      {"an hour that does not exist is waited for until the next day",
       2,
       3,
       {},
       march_28 + 12 * hour_ms,
       march_28 + 2 * day_ms},
      {"the night before the other change is longer",
       4,
       5,
       {},
       october_24 + 12 * hour_ms,
       october_24 + day_ms + 3 * hour_ms},
      {"an hour that comes twice opens at its first",
       2,
       3,
       {},
       october_24 + 12 * hour_ms,
       october_24 + day_ms},
      {"past midnight", 23, 5, {}, march_28 + 12 * hour_ms, march_28 + 22 * hour_ms},
      {"Monday", 1, 2, {"mon"}, march_28 + 12 * hour_ms, march_28 + day_ms + 23 * hour_ms},
      {"the night of Sunday continues on Monday",
       23,
       5,
       {"sun"},
       march_28 + 12 * hour_ms,
       march_28 + day_ms + 21 * hour_ms},
      {"Friday, over the end of the week",
       24,
       24,
       {"fri"},
       march_28 + 12 * hour_ms,
       march_28 + 5 * day_ms + 22 * hour_ms},
      {"on such a day at any hour", 24, 24, {"sat"}, march_28 + 12 * hour_ms, march_28 + 12 * hour_ms},
  };
  for (const Window& w : windows) {
    FakeCluster c(2, 8);
    c.wall_ms_at_0 = w.from - static_cast<uint64_t>(c.now.ns / 1'000'000);
    form(c, 2);
    prefer(c, {"n2"});
    Edit edit;
    edit.set("cluster", "TimeZone", "CET-1CEST,M3.5.0,M10.5.0/3").set("groups/g1", "FailbackDays", w.days);
    if (w.start < 24)
      edit.set("groups/g1", "FailbackWindowStart", w.start).set("groups/g1", "FailbackWindowEnd", w.end);
    c.command(std::move(edit));
    if (owner(c) != 2) set(c, "groups/g1", "MoveTo", 2);
    ASSERT_TRUE(comes_to(c, 2)) << c.text();
    c.kill(2);
    ASSERT_TRUE(comes_to(c, 1)) << c.text();
    c.start(2);
    for (int minutes = 0; owner(c) != 2 && minutes < 8 * 24 * 60; ++minutes) c.run(Duration::seconds(60));
    ASSERT_EQ(owner(c), 2) << w.what << c.text();
    const uint64_t at = c.nodes.at(1).wall_time_ms();
    EXPECT_GE(at, w.opens) << w.what;
    EXPECT_LT(at, w.opens + 3 * minute_ms) << w.what;
  }
}

// "ip|other": the program needs one of them.
TEST_F(Policy, OneOfTwoAlternativesIsEnough) {
  FakeCluster c(1, 21);
  form(c, 1);
  const auto run_state = [&](const std::string& name) { return c.nodes.at(1).resources[name].state; };
  c.command(std::move(Edit()
                          .set("resources/other", "Group", "g1")
                          .set("resources/other", "Type", "ip-address")
                          .set("resources/app1", "Dependencies", NameList{"fs1", "ip1|other"})));
  ASSERT_TRUE(c.run_until([&] { return run_state("other") == monitor::ONLINE; }, soon)) << c.text();
  const auto started = c.nodes.at(1).resources["app1"].last_online.order();

  set(c, "resources/ip1", "PersistentState", 0);
  ASSERT_TRUE(c.run_until([&] { return run_state("ip1") == monitor::OFFLINE; }, soon)) << c.text();
  EXPECT_EQ(run_state("app1"), monitor::ONLINE);
  EXPECT_EQ(c.nodes.at(1).resources["app1"].last_online.order(), started) << "it was not restarted";

  set(c, "resources/other", "PersistentState", 0);
  ASSERT_TRUE(c.run_until([&] { return run_state("other") == monitor::OFFLINE; }, soon)) << c.text();
  EXPECT_EQ(run_state("app1"), monitor::OFFLINE) << "now it has none";

  c.command(std::move(Edit().unset("resources/ip1", "PersistentState")));
  EXPECT_TRUE(c.run_until([&] { return run_state("app1") == monitor::ONLINE; }, soon)) << c.text();
}

TEST_F(Policy, GroupsStartInTheirOrder) {
  FakeCluster c(2, 22);
  form(c, 2);
  make_groups(c, 2);
  ASSERT_TRUE(c.run_until([&] { return c.online("g2"); }, soon)) << c.text();
  c.behaviours["app2"].online = Duration::seconds(2);
  for (const char* group : {"groups/g1", "groups/g2"}) set(c, group, "PersistentState", 0);
  ASSERT_TRUE(c.run_until([&] { return !c.online("g1") && !c.online("g2"); }, soon));
  c.run(soon);
  c.command(std::move(Edit()
                          .set("groups/g1", "Dependencies", NameList{"g2"})
                          .set("groups/g1", "PersistentState", uint64_t{1})
                          .set("groups/g2", "PersistentState", uint64_t{1})));
  ASSERT_TRUE(c.run_until(
      [&] {
        EXPECT_TRUE(!c.online("g1") || c.online("g2")) << "too early";
        return c.online("g1");
      },
      soon))
      << c.text();

  // The group stops independently, and eventually starts without its dependency.
  set(c, "groups/g2", "PersistentState", 0);
  c.run(soon);
  EXPECT_TRUE(c.online("g1"));
  set(c, "cluster", "GroupDependencyTimeout", 5);
  set(c, "groups/g1", "PersistentState", 0);
  c.run(soon);
  set(c, "groups/g1", "PersistentState", 1);
  c.run(Duration::seconds(4));
  EXPECT_FALSE(c.online("g1"));
  EXPECT_TRUE(c.run_until([&] { return c.online("g1"); }, soon)) << c.text();
}

TEST_F(Policy, GroupStartDelayHoldsOnANewOwner) {
  FakeCluster c(2, 23);
  form(c, 2);
  set(c, "groups/g1", "GroupStartDelay", 10'000);
  const int from = owner(c);
  c.kill(from);
  ASSERT_TRUE(c.run_until([&] { return owner(c) != from; }, soon)) << c.text();
  c.run(Duration::seconds(8));
  EXPECT_FALSE(c.online("g1"));
  EXPECT_TRUE(c.run_until([&] { return c.online("g1"); }, soon)) << c.text();
  set(c, "groups/g1", "PersistentState", 0);
  c.run(soon);
  set(c, "groups/g1", "PersistentState", 1);
  EXPECT_TRUE(c.run_until([&] { return c.online("g1"); }, soon)) << "an administrator does not wait\n"
                                                                 << c.text();
}

TEST_F(Policy, TypesHaveDefaultsOfTheirOwn) {
  Tree tree;
  tree.apply(Edit()
                 .set("resources/a", "Type", "generic-program")
                 .set("resources/b", "Type", "generic-program")
                 .set("resources/b", "PendingTimeout", uint64_t{7000})
                 .set("types/generic-program", "PendingTimeout", uint64_t{5000})
                 .set("types/generic-program", "IsAlivePollInterval", uint64_t{1234})
                 .done(),
             Sequence{1});
  EXPECT_EQ(failover::read_resource(tree, "a").pending_timeout.ms(), 5000);
  EXPECT_EQ(failover::read_resource(tree, "b").pending_timeout.ms(), 7000);
  EXPECT_EQ(failover::read_resource(tree, "a").is_alive_ms, 1234u);
  EXPECT_EQ(failover::read_resource(tree, "a").looks_alive_ms, 5000u);
}

}  // namespace
}  // namespace holdfast::core
