// Commands, fencing and previews must not give up the majority of the witnesses.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/commands/tests/test_cluster.h"
#include "core/explain/forecast.h"
#include "core/fencing/fence_policy.h"
#include "model/properties/fields.h"

namespace holdfast::core {
namespace {

using testing_cluster::Asked;
using Verb = api::Command;

class OwnMajority : public ::testing::Test {
 protected:
  OwnMajority() { store(cluster::Witnesses, {"node:n1", "node:n2", "node:n3"}); }
  void change(const Edit& edit) { testing_cluster::apply(tree, edit.done()); }
  void store(const ListField& list, const std::vector<std::string>& devices) {
    change(Edit().set("cluster", list, devices));
  }
  Result<CommandPlan> plan(const Asked& asked, NodeSet members = NodeSet(7)) const {
    return plan_command(tree, asked.command, testing_cluster::context(members));
  }
  bool may_stop(const char* node, NodeSet members = NodeSet(7)) const {
    return plan(Asked(Verb::NODE_STOP, node), members).has_value();
  }

  const NodeSet without_n3{3};
  Tree tree = testing_cluster::small_cluster();
};

TEST_F(OwnMajority, ASecondNodeStopsOnlyByForce) {
  EXPECT_TRUE(may_stop("n2"));
  EXPECT_FALSE(may_stop("n2", without_n3));
  EXPECT_TRUE(plan(Asked(Verb::NODE_STOP, "n2").force(), without_n3));
  change(Edit().set("nodes/3", node::FencedAsMember, true));
  EXPECT_FALSE(may_stop("n2"));
}

TEST_F(OwnMajority, OnlyTheNodeOfAFailedWitnessMayStop) {
  store(cluster::FailedWitnesses, {"node:n3"});
  EXPECT_FALSE(may_stop("n2"));
  EXPECT_TRUE(may_stop("n3"));
}

TEST_F(OwnMajority, OnlyOneOfTwoConcurrentStopsCommits) {
  const auto first = plan(Asked(Verb::NODE_STOP, "n2")), second = plan(Asked(Verb::NODE_STOP, "n3"));
  testing_cluster::apply(tree, first.value().transaction);
  EXPECT_FALSE(tree.check(second.value().transaction));
  EXPECT_FALSE(may_stop("n3"));
}

TEST_F(OwnMajority, ARunningChangeNeedsBothSets) {
  const auto stop = plan(Asked(Verb::NODE_STOP, "n2"));
  store(cluster::WantedWitnesses, {"node:n2"});
  EXPECT_FALSE(tree.check(stop.value().transaction));
  EXPECT_FALSE(may_stop("n2"));
  EXPECT_TRUE(may_stop("n3"));
}

TEST_F(OwnMajority, TheQuorumDoesNotMoveToAStoppingNode) {
  change(Edit().set("cluster", cluster::FunctionalLevel, uint64_t{5}));
  const auto set = Asked(Verb::QUORUM_SET, "").with("Witnesses", "node:n2");
  const auto planned = plan(set);
  ASSERT_TRUE(testing_cluster::run(tree, Asked(Verb::NODE_STOP, "n2")));
  EXPECT_FALSE(tree.check(planned.value().transaction));
  EXPECT_FALSE(plan(set));
}

TEST_F(OwnMajority, TheOnlyWitnessOfFormat1IsNeeded) {
  change(Edit()
             .unset("cluster", cluster::Witnesses)
             .set("cluster", cluster::QuorumDevice, std::string("node:n3")));
  EXPECT_TRUE(may_stop("n2"));
  EXPECT_FALSE(may_stop("n3"));
  const auto evicted = plan(Asked(Verb::NODE_EVICT, "n3").force(), without_n3);
  ASSERT_FALSE(evicted);
  EXPECT_THAT(evicted.error().hint, ::testing::EndsWith("quorum set node:n1 node:n2 DEVICE"));
}

TEST_F(OwnMajority, TheWitnessOfAnEvictedNodeDoesNotCount) {
  ASSERT_TRUE(testing_cluster::run(tree, Asked(Verb::NODE_EVICT, "n3"), without_n3));
  EXPECT_FALSE(may_stop("n2", without_n3));
  EXPECT_THAT(plan(Asked(Verb::NODE_ADD, "n3").with("Addresses", "lan=192.0.2.3"), without_n3).value().remark,
              ::testing::HasSubstr("quorum set node:n1 node:n2 node:n3"));
}

TEST_F(OwnMajority, ANeededNodeIsNotFenced) {
  store(cluster::FenceAgents, {"n1:fence_ipmilan"});
  change(
      Edit().set("groups/web", group::Failed, true).set("groups/web", group::StuckGeneration, uint64_t{4}));
  const auto is_due = [&] {
    return fence_need(tree, NodeSet(7), NodeId{1}, testing_cluster::wall_time_ms).is_due();
  };
  EXPECT_TRUE(is_due());
  store(cluster::FailedWitnesses, {"node:n2"});
  EXPECT_FALSE(is_due());
}

TEST_F(OwnMajority, ThePreviewMovesNothingWithoutAMajority) {
  api::WhatIf supposed;
  const auto owner_of_web = [&](NodeSet members) {
    return forecast({tree, members, testing_cluster::wall_time_ms, {}}, supposed, "test")
        .value()
        .moves()
        .rbegin()
        ->to();
  };
  supposed.add_fail("n1");
  EXPECT_EQ(owner_of_web(NodeSet(7)), "n3");
  store(cluster::FailedWitnesses, {"node:n2"});
  EXPECT_EQ(owner_of_web(NodeSet(5)), "");
  supposed.add_start("n2");
  EXPECT_EQ(owner_of_web(NodeSet(5)), "n3");
}

TEST_F(OwnMajority, AWitnessCannotBecomeADataDisk) {
  const std::string lun = "iscsi://192.0.2.7:3260/iqn.2026-11.example:q/1";
  const auto create = Asked(Verb::RESOURCE_CREATE, "data")
                          .with("Group", "db")
                          .with("Type", "physical-disk")
                          .with("Device", lun);
  EXPECT_TRUE(plan(create));
  store(cluster::Witnesses, {"node:n1", "node:n2", lun});
  EXPECT_FALSE(plan(create));
}

}  // namespace
}  // namespace holdfast::core
