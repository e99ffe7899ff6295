#include "core/status/status.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "model/health/health.h"
#include "model/properties/bounds.h"
#include "model/properties/fields.h"
#include "model/properties/timing.h"
#include "model/schema/initial_database.h"
#include "model/state/group_state.h"
#include "model/state/node_maintenance.h"
#include "model/state/readiness.h"
#include "proto/published.h"

namespace holdfast::core {
namespace {

using testing::ElementsAre;

Tree cluster() {
  Tree tree;
  tree.apply(initial_database({"c0ffee", "demo", 2, "n1", {"lan=192.0.2.1"}, 0, std::string(64, 'a')}),
             Sequence{1});
  tree.apply(Edit()
                 .set("nodes/2", "Name", "n2")
                 .set("nodes/2", "Fingerprint", std::string(64, 'b'))
                 .set("cluster", "NextNode", uint64_t{3})
                 .set("groups/web", "Owner", uint64_t{1})
                 .set("groups/web", "Generation", uint64_t{4})
                 .set("groups/web", "PersistentState", uint64_t{1})
                 .set("groups/web", "Reason", "preferred owner")
                 .set("resources/ip", "Group", "web")
                 .set("resources/ip", "Type", "ip-address")
                 .set("resources/ip", "State", uint64_t{2})
                 .set("resources/ip", "StateGeneration", uint64_t{4})
                 .set("resources/ip", "Message", "announced")
                 .set("resources/ip", "Published", std::vector<std::string>{"Address=192.0.2.9"})
                 .set("resources/ip/Parameters", "Address", "192.0.2.9")
                 .set("resources/ip/Parameters", "Odd", "x")
                 .done(),
             Sequence{2});
  return tree;
}

api::Status status_of(const Tree& tree, NodeSet members) {
  api::Status status;
  fill_status(tree, members, NodeId{1}, NodeId{1}, true, &status);
  return status;
}

TEST(Status, WarnsWhenFewerThanEightNodeIdsRemain) {
  const auto warning_with = [](uint64_t next_id) {
    Tree tree = cluster();
    tree.apply(Edit().set("cluster", "NextNode", next_id).done(), Sequence{3});
    const api::Status status = status_of(tree, NodeSet(3));
    for (const auto& warning : status.warning_details())
      if (warning.code() == "node-ids-low") return warning.text();
    return std::string();
  };
  EXPECT_EQ(warning_with(57), "");
  EXPECT_THAT(warning_with(58), testing::HasSubstr("7 of its 64"));
  EXPECT_THAT(warning_with(65), testing::HasSubstr("0 of its 64"));
}

TEST(Status, AUnitThatAnUpdateHasStoppedIsOfflineInMaintenance) {
  Tree tree = cluster();
  tree.apply(Edit()
                 .set("resources/ip", resource::State, static_cast<uint64_t>(ResourceState::online_pending))
                 .set("resources/ip", resource::Published,
                      std::vector{fmt::format("{}={}", published_name::update, update_phase::restart),
                                  fmt::format("{}=the update has finished", published_name::waiting)})
                 .done(),
             Sequence{3});
  EXPECT_EQ(status_of(tree, NodeSet(3)).resources(0).state_text(), "OnlinePending");
  tree.apply(Edit().set("groups/web", group::Maintenance, true).done(), Sequence{4});
  api::Status status = status_of(tree, NodeSet(3));
  EXPECT_EQ(status.resources(0).state_text(), "Offline");
  EXPECT_EQ(status.groups(0).state_text(), "Offline");
  status.set_phase("member");
  const ServiceHealth service = assess_health(status).services.at(0);
  EXPECT_EQ(service.state, ServiceState::maintenance);
  EXPECT_THAT(service.cause, testing::HasSubstr("has finished"));
}

TEST(Status, ANodeThatWasStoppedDoesNotLeaveForEver) {
  Tree tree = cluster();
  tree.apply(Edit().set("nodes/2", "Stopping", uint64_t{1}).done(), Sequence{3});
  const auto warnings = [&](NodeSet members) {
    std::string out;
    const auto status = status_of(tree, members);
    for (const auto& warning : status.warnings()) out += warning + "\n";
    return out;
  };
  EXPECT_NE(warnings(NodeSet(3)).find("'n2' is leaving the cluster"), std::string::npos);
  const std::string down = warnings(NodeSet(1));
  EXPECT_EQ(down.find("leaving"), std::string::npos) << down;
  EXPECT_NE(down.find("'n2' is down: it was stopped"), std::string::npos) << down;
}

const api::Property* property(const google::protobuf::RepeatedPtrField<api::Property>& all,
                              std::string_view name) {
  for (const auto& p : all)
    if (p.name() == name) return &p;
  return nullptr;
}

TEST(Status, ShowsTheGroupsOfANodeThatIsAwayInMaintenance) {
  Tree tree = cluster();
  EXPECT_EQ(status_of(tree, NodeSet(2)).groups(0).state_text(), "Offline");
  Edit edit;
  begin_maintenance(tree, NodeId{1}, Duration::seconds(600), 0, &edit);
  tree.apply(edit.done(), Sequence{3});
  const auto status = status_of(tree, NodeSet(2));
  EXPECT_EQ(status.groups(0).state_text(), "Online");
  EXPECT_EQ(status.nodes(0).maintenance_until_ms(), 600'000U);
  EXPECT_THAT(status.warnings(),
              testing::Contains(testing::StartsWith("node 'n1' is away in maintenance until thu 00:10")));
}

TEST(Status, ExpectsAFailoverToTakeTheLongestWayThroughTheDependencies) {
  Tree tree = cluster();
  const auto expected = [&](uint64_t members = 3) {
    return status_of(tree, NodeSet(members)).groups(0).failover_ms();
  };
  EXPECT_EQ(expected(), 0U);  // nothing was measured
  tree.apply(Edit().set("resources/ip", "OnlineMs", uint64_t{50}).done(), Sequence{3});
  const auto address = expected();
  EXPECT_EQ(address, takeover_unguarded_from(timing_from(tree)).ms() + 50);
  EXPECT_EQ(expected(1), 0U);  // No node could take the group.

  Edit edit;
  for (const auto& [key, ms] : {std::pair{"resources/slow", 7000}, {"resources/quick", 300}}) {
    edit.set(key, "Group", "web").set(key, "Type", "generic-program");
    edit.set(key, "State", uint64_t{2}).set(key, "StateGeneration", uint64_t{4});
    edit.set(key, "Dependencies", std::vector<std::string>{"ip"});
    edit.set(key, "OnlineMs", static_cast<uint64_t>(ms));
  }
  tree.apply(edit.done(), Sequence{4});
  EXPECT_EQ(expected(), address + 7000);
  tree.apply(Edit().set("resources/slow", "State", uint64_t{3}).done(), Sequence{5});
  EXPECT_EQ(expected(), 0U);  // The group is not fully online.
  tree.apply(Edit().set("resources/slow", "PersistentState", uint64_t{0}).done(), Sequence{6});
  EXPECT_EQ(expected(), address + 300);
}

TEST(Status, SaysWhatTheDatabaseSays) {
  auto s = status_of(cluster(), NodeSet(3));
  EXPECT_EQ(s.cluster_name(), "demo");
  EXPECT_EQ(s.node_name(), "n1");
  ASSERT_EQ(s.nodes_size(), 2);
  EXPECT_TRUE(s.nodes(0).quorum_owner());
  EXPECT_EQ(s.groups(0).state(), 0);
  EXPECT_EQ(s.groups(0).state_text(), "Online");
  EXPECT_EQ(s.groups(0).owner(), "n1");
  EXPECT_EQ(s.resources(0).state(), 2);
  EXPECT_EQ(s.resources(0).message(), "announced");
  EXPECT_THAT(s.resources(0).published(), ElementsAre("Address=192.0.2.9"));
  EXPECT_EQ(property(s.resources(0).properties(), "ProbeCount")->value(), "3") << "defaults included";
  EXPECT_EQ(property(s.resources(0).properties(), "Odd")->value(), "x");
  EXPECT_EQ(property(s.cluster_properties(), "HeartbeatTimeoutMs")->value(), "1000");
  EXPECT_EQ(property(s.cluster_properties(), "SecurityLevel"), nullptr) << "nothing acts on it";
  EXPECT_THAT(s.warnings(), ElementsAre());
}

TEST(Status, NamesWhatWouldKeepANodeFromAGroup) {
  Tree tree = cluster();
  const std::vector<ReadinessProblem> readiness_problems{
      {"", "its disk is full"}, {"ip", "no carrier"}, {"ip", "no route"}};
  tree.apply(Edit()
                 .set("nodes/2", "Unreachable", names_of(readiness_problems))
                 .set("nodes/2", "Obstacles", reasons_of(readiness_problems))
                 .done(),
             Sequence{3});
  EXPECT_THAT(tree.get("nodes/2", node::Unreachable), ElementsAre("ip"));
  EXPECT_THAT(status_of(tree, NodeSet(3)).warnings(),
              ElementsAre("node 'n2': its disk is full", "node 'n2' cannot run 'web': no carrier",
                          "node 'n2' cannot run 'web': no route"));
  tree.apply(Edit().set("groups/web", "Owner", uint64_t{2}).done(), Sequence{4});
  EXPECT_THAT(status_of(tree, NodeSet(3)).warnings(), ElementsAre("node 'n2': its disk is full"))
      << "it has it";
}

TEST(Status, WarnsOfWhatIsWrong) {
  Tree tree = cluster();
  EXPECT_THAT(status_of(tree, NodeSet(1)).warnings(),
              ElementsAre("node 'n2' is down",
                          "only one node is up, so no group can fail over. Start or add another node"));
  EXPECT_THAT(status_of(tree, NodeSet(2)).warnings(),
              ElementsAre("node 'n1' is down",
                          "group 'web' should be online, but is offline: preferred owner. Show the details "
                          "with: holdfast why group web",
                          "only one node is up, so no group can fail over. Start or add another node"));
  tree.apply(Edit()
                 .set("resources/ip", "State", uint64_t{4})
                 .set("resources/ip", "Message", "no such interface")
                 .set("groups/web", "Failed", uint64_t{1})
                 .set("groups/web", "Reason", "3 failovers in 6 hours")
                 .set("nodes/2", "Paused", uint64_t{1})
                 .set("cluster", "Maintenance", uint64_t{1})
                 .done(),
             Sequence{3});
  auto s = status_of(tree, NodeSet(3));
  EXPECT_EQ(s.nodes(1).state(), 2);
  EXPECT_EQ(s.groups(0).state(), 2);
  EXPECT_THAT(
      s.warnings(),
      ElementsAre("the cluster is in maintenance: failures cause no restart or "
                  "failover. Leave it with: holdfast cluster maintenance --off",
                  "group 'web' failed: 3 failovers in 6 hours. Show the details with: holdfast why group web",
                  "resource 'ip' failed on 'n1': no such interface. Show the details "
                  "with: holdfast why resource ip"));
}

TEST(Status, PassesOnWhatAResourceWarnsOf) {
  Tree tree = cluster();
  tree.apply(
      Edit().set("resources/ip", "Published", std::vector<std::string>{"Warning=it may run on"}).done(),
      Sequence{3});
  EXPECT_THAT(status_of(tree, NodeSet(3)).warnings(), ElementsAre("resource 'ip': it may run on"));
}

TEST(Status, WarnsOfAWatchdogThatStaysArmed) {
  Tree tree = cluster();
  tree.apply(
      Edit().set("nodes/1", "Protection", "reservations and leases, watchdog cannot be disarmed").done(),
      Sequence{3});
  const auto warnings = status_of(tree, NodeSet(3)).warnings();
  ASSERT_EQ(warnings.size(), 1);
  EXPECT_NE(warnings[0].find("nowayout=0"), std::string::npos) << warnings[0];
}

TEST(Status, AsksWhichDiskIsMeant) {
  Tree tree = cluster();
  tree.apply(Edit()
                 .set("resources/disk", "Group", "web")
                 .set("resources/disk", "Type", "physical-disk")
                 .set("resources/disk/Parameters", "Device", "/dev/sdb")
                 .done(),
             Sequence{3});
  EXPECT_THAT(status_of(tree, NodeSet(3)).warnings(),
              testing::Contains(testing::HasSubstr("holdfast resource set disk Device=NAME")));
  tree.apply(Edit().set("resources/disk/Parameters", "Device", "naa.6001").done(), Sequence{4});
  EXPECT_THAT(status_of(tree, NodeSet(3)).warnings(),
              testing::Each(testing::Not(testing::HasSubstr("disk"))));
}

TEST(Status, NamesFailedStops) {
  Tree tree = cluster();
  tree.apply(Edit()
                 .set("resources/ip/Left/1", "What", "'stop' ended with status 1")
                 .set("resources/ip/Left/1", "Since", uint64_t{1'700'000'000'000})
                 .set("resources/ip/Left/9", "What", "of a node that was evicted")
                 .done(),
             Sequence{3});
  auto s = status_of(tree, NodeSet(3));
  ASSERT_EQ(s.left_size(), 1);
  EXPECT_EQ(s.left(0).resource() + " " + s.left(0).node(), "ip n1");
  EXPECT_EQ(s.left(0).since_ms(), 1'700'000'000'000u);
  EXPECT_THAT(s.left(0).remedy(), testing::HasSubstr("reboot that node"));
  EXPECT_THAT(s.warnings(),
              ElementsAre(testing::HasSubstr(
                  "'ip' may still run on node 'n1', since tue 22:13: 'stop' ended with status 1")));
  EXPECT_THAT(status_of(tree, NodeSet(2)).left(0).remedy(), testing::HasSubstr("holdfast node evict n1"));
}

TEST(Status, WarnsOfANodeThatLacksTheKernelModule) {
  Tree tree = cluster();
  tree.apply(Edit().set("nodes/1", "Protection", "reservations and leases, write gate").done(), Sequence{3});
  EXPECT_EQ(status_of(tree, NodeSet(3)).warnings_size(), 0) << "the other one has not said anything yet";
  tree.apply(Edit().set("nodes/2", "Protection", "reservations and leases, forced close").done(),
             Sequence{4});
  EXPECT_THAT(status_of(tree, NodeSet(3)).warnings(),
              ElementsAre(testing::HasSubstr("the kernel module is missing on 'n2'")));
}

TEST(Status, WarnsIfEveryNodeHasLostTheKernelModule) {
  Tree tree = cluster();
  const auto publish = [&](const char* key, const std::vector<std::string>& codes, uint64_t sequence) {
    tree.apply(Edit()
                   .set(key, "Protection", "reservations and leases, forced close through ptrace")
                   .set(key, "ProtectionCodes", codes)
                   .done(),
               Sequence{sequence});
  };
  publish("nodes/1", {"reservations"}, 3);
  publish("nodes/2", {"reservations"}, 4);
  EXPECT_EQ(status_of(tree, NodeSet(3)).warnings_size(), 0) << "no node has ever used the module";
  publish("nodes/1", {"module-lost", "reservations"}, 5);
  publish("nodes/2", {"module-lost", "reservations"}, 6);
  EXPECT_THAT(status_of(tree, NodeSet(3)).warnings(),
              ElementsAre(testing::AllOf(testing::HasSubstr("the kernel module is missing on 'n1'"),
                                         testing::HasSubstr("'n2', although holdfastd used it before"),
                                         testing::HasSubstr("an isolated node can write"))));
}

TEST(Status, WarnsOfWhatNothingEnds) {
  Tree tree = cluster();
  tree.apply(Edit()
                 .set("resources/ip", "Type", "ocf-agent")
                 .set("nodes/1", "Protection", "reservations and leases")
                 .set("nodes/2", "Protection", "reservations and leases, watchdog configured")
                 .done(),
             Sequence{3});
  EXPECT_THAT(status_of(tree, NodeSet(3)).warnings(),
              ElementsAre(testing::HasSubstr("no watchdog is configured on 'n1'")));
  tree.apply(
      Edit().set("nodes/1", "Protection", "reservations and leases, watchdog cannot be disarmed").done(),
      Sequence{4});
  EXPECT_THAT(status_of(tree, NodeSet(3)).warnings(),
              testing::Each(testing::Not(testing::HasSubstr("no watchdog is configured"))));
}

}  // namespace
}  // namespace holdfast::core
