#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/commands/tests/test_cluster.h"
#include "model/properties/fields.h"
#include "model/state/nodes.h"

namespace holdfast::core::testing_cluster {
namespace {

using Verb = api::Command;

Tree upgraded_cluster() {
  Tree tree = small_cluster();
  apply(tree, Edit().set("cluster", cluster::FunctionalLevel, uint64_t{4}).done());
  return tree;
}

Asked network_with(const std::string& name, const std::string& third, const std::string& subnet = "10.0.0.") {
  return Asked(Verb::NETWORK_ADD, name).with("n1", subnet + "1").with("n2", subnet + "2").with("n3", third);
}

// Returns the error code of a command that must be refused.
ErrorCode refusal_code(Tree tree, const Asked& asked, NodeSet members = NodeSet(7)) {
  const Status status = run(tree, asked, members);
  EXPECT_FALSE(status);
  return status ? ErrorCode::internal : status.error().code;
}

TEST(Networks, AreAddedRenumberedAndRemoved) {
  Tree tree = upgraded_cluster();
  ASSERT_TRUE(run(tree, network_with("san", "10.0.0.3")));
  ASSERT_TRUE(run(tree, Asked(Verb::NETWORK_SET, "san").with("n3", "10.0.0.33")));
  EXPECT_THAT(tree.get("nodes/3", node::Addresses), ::testing::ElementsAre("lan=192.0.2.3", "san=10.0.0.33"));
  ASSERT_TRUE(run(tree, Asked(Verb::NETWORK_REMOVE, "lan")));
  EXPECT_THAT(tree.get("nodes/1", node::Addresses), ::testing::ElementsAre("san=10.0.0.1"));
  EXPECT_TRUE(tree.get("nodes/2", node::FollowsAddresses));
}

TEST(Networks, NeedOneUnusedAddressOnEachNode) {
  const Tree tree = upgraded_cluster();
  EXPECT_EQ(refusal_code(small_cluster(), network_with("san", "10.0.0.3")), ErrorCode::version);
  EXPECT_EQ(refusal_code(tree, network_with("lan", "10.0.0.3")), ErrorCode::already_exists);
  for (const char* used : {"10.0.0.2", "192.0.2.3", "192.0.2.9"})
    EXPECT_EQ(refusal_code(tree, network_with("san", used)), ErrorCode::already_exists) << used;
  for (const char* unusable : {"2001:db8::3", "n3.example", ""})
    EXPECT_EQ(refusal_code(tree, network_with("san", unusable)), ErrorCode::invalid_argument) << unusable;
  for (const char* name : {"", "-san", "a=b", "a b"})
    EXPECT_EQ(refusal_code(tree, network_with(name, "10.0.0.3")), ErrorCode::invalid_argument) << name;
  EXPECT_EQ(refusal_code(tree, Asked(Verb::NETWORK_ADD, "san").with("n1", "10.0.0.1")),
            ErrorCode::invalid_argument);
  EXPECT_EQ(refusal_code(tree, Asked(Verb::NETWORK_SET, "lan").with("n9", "10.0.0.1")), ErrorCode::not_found);
  EXPECT_EQ(refusal_code(tree, Asked(Verb::NETWORK_REMOVE, "san")), ErrorCode::not_found);
}

TEST(Networks, NumberFromOneToEight) {
  Tree tree = upgraded_cluster();
  EXPECT_EQ(refusal_code(tree, Asked(Verb::NETWORK_REMOVE, "lan").force()), ErrorCode::busy);
  const auto numbered = [](uint64_t i) {
    return network_with(std::to_string(i), fmt::format("10.0.{}.3", i), fmt::format("10.0.{}.", i));
  };
  for (uint64_t i = 1; i < networks_max; ++i) ASSERT_TRUE(run(tree, numbered(i)));
  EXPECT_EQ(refusal_code(tree, numbered(networks_max)), ErrorCode::full);
}

TEST(Networks, OnlyAnAdditionIgnoresANodeThatIsDown) {
  Tree tree = upgraded_cluster();
  const NodeSet two(3);
  ASSERT_TRUE(run(tree, network_with("san", "10.0.0.3"), two));
  EXPECT_EQ(refusal_code(tree, Asked(Verb::NETWORK_SET, "san").with("n1", "10.0.0.9"), two), ErrorCode::busy);
  EXPECT_EQ(refusal_code(tree, Asked(Verb::NETWORK_REMOVE, "san"), two), ErrorCode::busy);
  EXPECT_TRUE(run(tree, Asked(Verb::NETWORK_REMOVE, "san").force(), two));
}

}  // namespace
}  // namespace holdfast::core::testing_cluster
