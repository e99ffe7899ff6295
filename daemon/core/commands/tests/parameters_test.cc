// The parameters of the types ip-address, nfs-export, ocf-agent and physical-disk.
#include <gtest/gtest.h>

#include "core/commands/tests/test_cluster.h"
#include "model/schema/conflicts.h"
#include "model/schema/source_agents.h"

namespace holdfast::core {
namespace {

using namespace testing_cluster;
using Written = std::vector<std::pair<std::string, std::string>>;

Asked new_resource(const std::string& type, const Written& properties) {
  Asked asked = Asked(api::Command::RESOURCE_CREATE, "r").with("Group", "db").with("Type", type);
  for (const auto& [name, value] : properties) asked.with(name, value);
  return asked;
}

std::string stored_parameters(const Tree& tree) {
  std::string out;
  for (const auto& [name, value] : tree.key("resources/r/Parameters").values)
    append_item(out, " ", name + "=" + display(value));
  return out;
}

std::string stored_address(const Written& properties) {
  Tree tree = small_cluster();
  const Status created = run(tree, new_resource("ip-address", properties));
  return created ? stored_parameters(tree) : created.error().text();
}

TEST(AddressNotation, IsStoredAsEveryReleaseReadsIt) {
  for (const char* text : {"10.0.0.5/24", "10.0.0.5/255.255.255.0", "10.0.0.5/0xffffff00", " 10.0.0.5/24 ",
                           "::ffff:10.0.0.5/24", "::FFFF:a00:5/120"})
    EXPECT_EQ(stored_address({{"Address", text}}), "Address=10.0.0.5 PrefixLength=24") << text;
  for (const char* text : {"fd00::5/64", "[fd00::5]/64", "[fd00::5/64]", "fd00::5/ffff:ffff:ffff:ffff::"})
    EXPECT_EQ(stored_address({{"Address", text}}), "Address=fd00::5 PrefixLength=64") << text;
  for (const char* text : {"fe80::5%eth0.7/64", "fe80::5/64%eth0.7", "[fe80::5%eth0.7]/64"})
    EXPECT_EQ(stored_address({{"Address", text}}), "Address=fe80::5 Network=eth0.7 PrefixLength=64") << text;
  for (const char* mask : {"24", "/24", "0xffffff00"})
    EXPECT_EQ(stored_address({{"Address", "10.0.0.5"}, {"SubnetMask", mask}}),
              "Address=10.0.0.5 PrefixLength=24")
        << mask;
  EXPECT_EQ(stored_address({{"Address", "10.0.0.5"}, {"SubnetMask", "255.255.0.0"}}),
            "Address=10.0.0.5 SubnetMask=255.255.0.0");
  EXPECT_EQ(stored_address({{"Address", "10.0.0.5/32"}, {"PrefixLength", "32"}}),
            "Address=10.0.0.5 PrefixLength=32");
}

TEST(AddressNotation, MistakesAreRefused) {
  const std::vector<std::pair<Written, std::string>> mistakes = {
      {{{"Address", "10.0.0.5/"}}, "not a prefix length"},
      {{{"Address", "10.0.0.5/0"}}, "not a prefix length"},
      {{{"Address", "fd00::5/129"}}, "not a prefix length"},
      {{{"Address", "10.0.0.5/255.0.255.0"}}, "contiguous"},
      {{{"Address", "10.0.0.5/33"}}, "too long"},
      {{{"Address", "10.0.0.5/24/24"}}, "not an IP address"},
      {{{"Address", "fe80::5%"}}, "not an IP address"},
      {{{"Address", "fe80::5"}}, "%eth0"},
      {{{"Address", "192.0.2.9/24"}}, "belongs to resource 'ip'"},
      {{{"Address", "10.0.0.5/24"}, {"PrefixLength", "16"}}, "contradicts"},
      {{{"Address", "10.0.0.5/24"}, {"SubnetMask", "255.0.0.0"}}, "contradicts"},
      {{{"Address", "fe80::5%a"}, {"Network", "b"}}, "contradicts"}};
  for (const auto& [properties, cause] : mistakes)
    EXPECT_NE(stored_address(properties).find(cause), std::string::npos) << stored_address(properties);
}

TEST(AddressNotation, ANewPrefixReplacesTheOldMask) {
  Tree tree = small_cluster();
  ASSERT_TRUE(run(tree, new_resource("ip-address", {{"Address", "10.0.0.5"}, {"SubnetMask", "255.0.0.0"}})));
  ASSERT_TRUE(run(tree, Asked(api::Command::RESOURCE_SET, "r").with("Address", "10.0.0.5/24")));
  EXPECT_EQ(stored_parameters(tree), "Address=10.0.0.5 PrefixLength=24");
}

TEST(NewRefusals, OnlyWarnInAWholeConfiguration) {
  const Tree tree = small_cluster();
  CommandContext restore = context();
  restore.whole_configuration = true;
  for (const Asked& asked :
       {new_resource("ocf-agent", {{"Agent", "ocf:heartbeat:galera"}}),
        new_resource("ocf-agent", {{"Agent", "heartbeat:pgsql"}, {"Parameters", "rep_mode=sync"}}),
        new_resource("ip-address", {{"Address", "fe80::5"}}),
        new_resource("ip-address",
                     {{"Address", "10.0.0.5"}, {"PrefixLength", "8"}, {"SubnetMask", "255.255.0.0"}})}) {
    EXPECT_FALSE(plan_command(tree, asked.command, context()));
    EXPECT_TRUE(plan_command(tree, asked.command, restore).value().remark.starts_with("Warning: "));
  }
  const Asked standalone =
      new_resource("ocf-agent", {{"Agent", "heartbeat:pgsql"}, {"Parameters", "rep_mode=none"}});
  EXPECT_TRUE(plan_command(tree, standalone.command, context()));
}

Asked nfs_export_to(const std::string& clients) {
  return new_resource("nfs-export", {{"Directory", "/srv/x"}, {"Clients", clients}});
}

TEST(MistypedValues, AreRefusedUnlessForcedOrApplied) {
  const Tree tree = small_cluster();
  CommandContext applying = context();
  applying.whole_configuration = true;
  for (Asked asked : {nfs_export_to("192.0.2.0/24 198.51.100.0/24"), nfs_export_to("a,192.0.2.0/24(rw)"),
                      new_resource("physical-disk", {{"Device", "naa.7f935e"}}).not_found("malformed")}) {
    const auto refused = plan_command(tree, asked.command, context());
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code, ErrorCode::invalid_argument);
    EXPECT_TRUE(plan_command(tree, asked.command, applying).value().remark.starts_with("Warning: "));
    EXPECT_TRUE(plan_command(tree, asked.force().command, context()).value().remark.starts_with("Warning: "));
  }
  const Asked valid =
      nfs_export_to("192.0.2.0/255.255.255.0, [2001:db8::]/64,*.example.org,@staff,web[1-3],gss/krb5");
  EXPECT_EQ(plan_command(tree, valid.command, context()).value().remark, "");
}

Asked source_agent(const std::string& address) {
  return new_resource("ocf-agent",
                      {{"Agent", "ocf:heartbeat:IPsrcaddr"}, {"Parameters", "ipaddress=" + address}});
}

void expect_lost_routes(Tree tree, const Asked& asked) {
  const Status result = run(tree, asked);
  ASSERT_FALSE(result);
  EXPECT_NE(result.error().hint.find("SourceAddress=1"), std::string::npos) << result.error().text();
}

TEST(SourceAgent, IsRefusedForAVirtualIpInEitherOrder) {
  Tree tree = small_cluster();
  expect_lost_routes(tree, source_agent("192.0.2.9"));
  ASSERT_TRUE(run(tree, source_agent("10.0.0.5")));
  EXPECT_TRUE(lost_routes_warnings(tree).empty());
  expect_lost_routes(tree, Asked(api::Command::RESOURCE_SET, "r").with("Parameters", "ipaddress=192.0.2.9"));
  expect_lost_routes(tree, Asked(api::Command::RESOURCE_SET, "ip").with("Address", "10.0.0.5/24"));
  expect_lost_routes(tree, Asked(api::Command::RESOURCE_CREATE, "new")
                               .with("Group", "db")
                               .with("Type", "ip-address")
                               .with("Address", "10.0.0.5"));
}

TEST(SourceAgent, IsRefusedForTheAgentIPaddr2) {
  const Asked address = Asked(api::Command::RESOURCE_CREATE, "old")
                            .with("Group", "db")
                            .with("Type", "ocf-agent")
                            .with("Agent", "heartbeat:IPaddr2")
                            .with("Parameters", "ip=10.0.0.5");
  for (const auto& [first, second] :
       {std::pair(address, source_agent("10.0.0.5")), std::pair(source_agent("10.0.0.5"), address)}) {
    Tree tree = small_cluster();
    ASSERT_TRUE(run(tree, first));
    expect_lost_routes(tree, second);
  }
}

TEST(SourceAgent, AStoredPairGetsAWarningAndCanBeRepaired) {
  Tree tree = small_cluster();
  CommandContext restore = context();
  restore.whole_configuration = true;
  const Tree before = tree;
  apply(tree, plan_command(tree, source_agent("192.0.2.9").command, restore).value().transaction);
  EXPECT_NE(new_unsafe_settings(before, tree).find("holdfast resource set ip SourceAddress=1"),
            std::string::npos);
  EXPECT_TRUE(run(tree, Asked(api::Command::RESOURCE_SET, "ip").with("SourceAddress", "1")));
  EXPECT_TRUE(run(tree, Asked(api::Command::RESOURCE_SET, "r").with("Parameters", "ipaddress=10.0.0.5")));
  EXPECT_EQ(new_unsafe_settings(before, tree), "");
}

}  // namespace
}  // namespace holdfast::core
