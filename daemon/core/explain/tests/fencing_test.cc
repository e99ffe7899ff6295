// The settings and the explanations of node fencing. The simulation tests the protocol.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/commands/tests/test_cluster.h"
#include "core/explain/forecast.h"
#include "core/status/status.h"
#include "model/fencing/fence_device.h"
#include "model/properties/fields.h"
#include "model/properties/secrets.h"

namespace holdfast::core {
namespace {

using testing_cluster::Asked;
using Verb = api::Command;

// Group "web" has AwaitReset, and runs on n1 with a promise.
class Fencing : public ::testing::Test {
 protected:
  Fencing() {
    Edit edit;
    edit.set("cluster", "FunctionalLevel", uint64_t{4});
    for (const char* node : {"nodes/1", "nodes/3"})
      edit.set(node, "WatchdogTimeout", uint64_t{60}).set(node, "Joins", uint64_t{1});
    edit.set("groups/web", "AwaitReset", uint64_t{1})
        .set("groups/web", "ResetGeneration", uint64_t{4})
        .set("groups/web", "ResetTimeout", uint64_t{60})
        .set("groups/web", "ResetPromises", uint64_t{1});
    testing_cluster::apply(tree, edit.done());
  }
  // Returns the text of the refusal, or an empty string.
  std::string refusal(const Asked& asked, NodeSet members = NodeSet(7)) {
    const Status done = testing_cluster::run(tree, asked, members);
    return done ? "" : done.error().text();
  }
  std::string set(const char* name, const char* value) {
    return refusal(Asked(Verb::CLUSTER_SET, "").with(name, value));
  }
  std::string why() {
    api::WhyRequest about;
    about.set_group("web");
    return join(explain({tree, without_n1, testing_cluster::wall_time_ms, {}}, about, {}).value().because());
  }

  const NodeSet without_n1{6};
  Tree tree = testing_cluster::small_cluster();
};

TEST_F(Fencing, AnItemForOneNodeOverridesTheGeneralItem) {
  ASSERT_EQ(set("FenceAgents", "n2:/opt/fence:pdu,fence_ipmilan"), "");
  ASSERT_EQ(set("FenceOptions", "n1:ip=fd00::1,ip=fd00::9,username=a=b"), "");
  const FenceDevice device = fence_device_of(tree, NodeId{1}).value();
  EXPECT_EQ(device.agent, "fence_ipmilan");
  EXPECT_EQ(device.options, (std::map<std::string, std::string>{{"ip", "fd00::1"}, {"username", "a=b"}}));
  EXPECT_EQ(fence_device_of(tree, NodeId{2}).value().agent, "/opt/fence:pdu");
  EXPECT_EQ(fence_device_of(tree, NodeId{3}).value().options.at("ip"), "fd00::9");
}

TEST_F(Fencing, BadSettingsAreRefusedWithoutShowingTheirValues) {
  const struct {
    const char *name, *value, *cause;
  } cases[] = {{"FenceAgents", "reboot", "neither an agent name"},
               {"FenceAgents", "fence_scsi", "does not switch the power"},
               {"FenceAgents", "fence_brocade", "does not switch the power"},
               {"FenceOptions", "n1:community=hidden", "belongs in FenceSecrets"},
               {"FenceAgents", "n9:fence_ipmilan", "unknown node 'n9'"},
               {"FenceOptions", "password=hidden", "belongs in FenceSecrets"},
               {"FenceOptions", "action=reboot", "sets the action"},
               {"FenceOptions", "missing_as_off=1", "running machine"},
               {"FenceSecrets", "hidden", "is not NAME=VALUE"},
               {"FenceSecrets", "password=hidden\naction=on", "FenceSecrets"},
               {"FenceSecrets", "password=hidden,password=hidden2", "item 2 of FenceSecrets repeats"}};
  for (const auto& bad : cases)
    EXPECT_THAT(set(bad.name, bad.value), ::testing::AllOf(::testing::HasSubstr(bad.cause),
                                                           ::testing::Not(::testing::HasSubstr("hidden"))));
}

TEST_F(Fencing, NeedsFunctionalLevel4) {
  testing_cluster::apply(tree, Edit().set("cluster", "FunctionalLevel", uint64_t{3}).done());
  for (const std::string& text :
       {set("FenceAgents", "fence_ipmilan"), refusal(Asked(Verb::GROUP_SET, "db").with("AwaitReset", "1")),
        refusal(Asked(Verb::NODE_CONFIRM_OFF, "n1"), without_n1)})
    EXPECT_THAT(text, ::testing::HasSubstr("functional level 4"));
}

TEST_F(Fencing, OnlyAdministratorsSeeTheCredentials) {
  ASSERT_EQ(set("FenceSecrets", "community=hidden"), "");
  EXPECT_TRUE(is_withheld(
      for_everybody(tree, "cluster", "FenceSecrets", *tree.find_value("cluster", "FenceSecrets"))));
  api::Status status;
  fill_status(tree, NodeSet(7), NodeId{1}, NodeId{1}, true, &status);
  hide_secrets(&status);
  EXPECT_EQ(status.SerializeAsString().find("hidden"), std::string::npos);
}

TEST_F(Fencing, SettingsOfAReleaseStayButAreNotReliedOn) {
  using Items = std::vector<std::string>;
  const Items options{"n1:community=hidden", "n1:plug=1"};
  testing_cluster::apply(tree, Edit()
                                   .set("cluster", cluster::FenceAgents, Items{"n1:fence_ifmib"})
                                   .set("cluster", cluster::FenceOptions, options)
                                   .done());
  EXPECT_THAT(why(), ::testing::HasSubstr("fence_ifmib does not switch the power"));
  api::Status status;
  fill_status(tree, NodeSet(7), NodeId{1}, NodeId{1}, true, &status);
  hide_secrets(&status);
  EXPECT_THAT(join(status.warnings()), ::testing::AllOf(::testing::HasSubstr("cannot be fenced"),
                                                        ::testing::HasSubstr("'community'")));
  EXPECT_EQ(status.SerializeAsString().find("hidden"), std::string::npos);
  const Value shown = for_everybody(tree, "cluster", "FenceOptions", list_value(options));
  EXPECT_TRUE(is_withheld(shown));
  EXPECT_TRUE(same_value(with_hidden_of(list_value(options), shown), list_value(options)));
}

TEST_F(Fencing, TrustEndsWithTheWiringButNotWithThePassword) {
  testing_cluster::apply(tree, Edit().set("cluster", cluster::FunctionalLevel, 5).done());
  ASSERT_EQ(set("FenceAgents", "fence_apc"), "");
  ASSERT_EQ(set("FenceOptions", "n1:plug=1,n2:plug=2"), "");
  EXPECT_THAT(why(), ::testing::HasSubstr("has not yet reported"));
  testing_cluster::apply(
      tree, Edit()
                .set("nodes/1", node::FenceTrustedFor, fence_wiring(fence_device_of(tree, NodeId{1}).value()))
                .done());
  ASSERT_EQ(set("FenceSecrets", "password=new"), "");
  ASSERT_EQ(set("FenceOptions", "n1:plug=1,n2:plug=4"), "");
  EXPECT_TRUE(trusted_fence_device(tree, NodeId{1}));
  ASSERT_EQ(set("FenceOptions", "n1:plug=3,n2:plug=4"), "");
  EXPECT_FALSE(trusted_fence_device(tree, NodeId{1}));
}

TEST_F(Fencing, AnEvictionDeletesTheSettingsOfTheNode) {
  ASSERT_EQ(set("FenceAgents", "fence_apc,n2:fence_ilo"), "");
  ASSERT_EQ(set("FenceOptions", "n1:plug=1,n2:plug=2,ip=a"), "");
  ASSERT_EQ(refusal(Asked(Verb::NODE_EVICT, "n2"), NodeSet(5)), "");
  EXPECT_THAT(tree.get("cluster", cluster::FenceAgents), ::testing::ElementsAre("fence_apc"));
  EXPECT_THAT(tree.get("cluster", cluster::FenceOptions), ::testing::ElementsAre("n1:plug=1", "ip=a"));
}

TEST_F(Fencing, APreviewShowsTheWaitAndTheNextOwner) {
  api::WhatIf supposed;
  supposed.add_fail("n1");
  const auto preview =
      forecast({tree, NodeSet(7), testing_cluster::wall_time_ms, {}}, supposed, "root").value();
  ASSERT_EQ(preview.moves_size(), 1);
  EXPECT_EQ(preview.moves(0).to(), "n3");
  EXPECT_THAT(join(preview.warnings()),
              ::testing::HasSubstr("waits about 138 s for the watchdog to reset 'n1'"));
}

TEST_F(Fencing, NodesThatTheDeviceCannotTellApartAreNotFenced) {
  ASSERT_EQ(set("FenceAgents", "fence_ipmilan"), "");
  ASSERT_EQ(set("FenceOptions", "ip=192.0.2.101"), "");
  EXPECT_THAT(why(),
              ::testing::HasSubstr("is not fenced: the nodes 'n1' and 'n2' have the same FenceOptions"));
  ASSERT_EQ(set("FenceOptions", "ip=192.0.2.101,n1:plug=1"), "");
  EXPECT_THAT(why(), ::testing::HasSubstr("node 'n1' will be fenced"));
}

TEST_F(Fencing, AWaitingGroupKeepsItsResourcesUntilThePowerOffIsConfirmed) {
  const Asked remove = Asked(Verb::RESOURCE_DELETE, "ip").force();
  EXPECT_THAT(refusal(remove, without_n1), ::testing::HasSubstr("may still run on node 'n1'"));
  ASSERT_EQ(refusal(Asked(Verb::NODE_CONFIRM_OFF, "n1"), without_n1), "");
  EXPECT_EQ(refusal(remove, without_n1), "");
}

}  // namespace
}  // namespace holdfast::core
