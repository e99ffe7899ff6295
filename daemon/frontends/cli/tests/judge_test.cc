// Tests with synthetic answers that a report names exactly the planted faults.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <nlohmann/json.hpp>
#include <sstream>

#include "check/cluster/check_node.h"
#include "frontends/cli/common/cli.h"

namespace holdfast::cli {
namespace {

using ::testing::HasSubstr;
using Nodes = std::vector<CheckedNode>;

void add_disk(api::NodePreflight* seen, const std::string& resource, const std::string& identity) {
  auto* disk = seen->add_disks();
  disk->set_resource(resource);
  disk->set_identity(identity);
  disk->set_size_bytes(uint64_t{20} << 30);
  disk->set_paths(2);
  disk->set_working_paths(2);
}

void add_link(CheckedNode* node, const std::string& network, const std::string& other) {
  auto* link = node->node_preflight.add_links();
  link->set_network(network);
  link->set_node(other);
  link->set_interface("eth-" + network);
  link->set_mtu(9000);
  link->set_path_mtu(9000);
  link->set_pings(20);
  link->set_answers(20);
  link->set_round_trip_us(200);
}

// Three healthy nodes on two networks, with a shared quorum LUN and the disk of 'db'.
Nodes sound() {
  Nodes out;
  for (uint32_t id = 1; id <= 3; ++id) {
    CheckedNode& node = out.emplace_back();
    node.name = "n" + std::to_string(id);
    node.clock_ahead_ms = 100 * id;
    api::Status& s = node.status;
    s.set_node_id(id);
    s.set_node_name(node.name);
    s.set_phase("member");
    s.set_software("0.1.0");
    auto* own = s.add_nodes();
    own->set_id(id);
    own->set_protection("write gate, watchdog");
    s.mutable_quorum()->set_state("held");
    for (const char* name : {"a", "b"}) {
      auto* network = s.add_networks();
      network->set_name(name);
      network->set_local_address("10.0.0." + std::to_string(id));
      for (uint32_t other = 1; other <= 3; ++other) {
        if (other == id) continue;
        network->add_reachable_nodes(other);
        add_link(&node, name, "n" + std::to_string(other));
      }
    }
    node.node_preflight.set_free_bytes(uint64_t{1} << 30);
    add_disk(&node.node_preflight, "", "naa.6001405aaaa");
    add_disk(&node.node_preflight, "db", "naa.6001405BBBB");
  }
  out[2].node_preflight.mutable_disks(1)->set_identity(
      "naa.6001405bbbb");  // Another kernel uses this spelling.
  return out;
}

TEST(NextKernel, WithoutTheModuleIsAWarning) {
  Nodes nodes = sound();
  nodes[1].node_preflight.add_notes()->set_why("The kernel module is not built for Linux 7.0");
  const CheckReport report = validate_nodes(nodes);
  EXPECT_EQ(report.verdict("n1", "protection"), "ok");
  EXPECT_EQ(report.verdict("n2", "protection"), "warning");
  EXPECT_TRUE(report.findings.empty());
}

TEST(ClusterWithoutDisks, NeedsNoKernelModule) {
  Nodes nodes = sound();
  for (CheckedNode& node : nodes) node.status.mutable_nodes(0)->set_protection("watchdog");
  EXPECT_EQ(validate_nodes(nodes).verdict("n1", "protection"), "warning");
  for (CheckedNode& node : nodes) node.node_preflight.clear_disks();
  EXPECT_EQ(validate_nodes(nodes).verdict("n1", "protection"), "ok");
}

// The remarks for nodes whose longest gap is that of n2.
std::string timeout_advice(uint64_t gap_ms, uint64_t timeout_ms, size_t nodes_with_a_week) {
  Nodes nodes = sound();
  for (size_t i = 0; i < nodes.size(); ++i) {
    api::HeartbeatGap& gap = *nodes[i].status.mutable_heartbeat_gap();
    gap.set_gap_ms(i == 1 ? gap_ms : 100);
    gap.set_timeout_ms(timeout_ms);
    gap.set_is_full_week(i < nodes_with_a_week);
    gap.set_observed_ms(uint64_t{gap.is_full_week() ? 168U : 5U} * 3'600'000);
  }
  const CheckReport report = validate_nodes(nodes);
  EXPECT_TRUE(report.findings.empty());
  return join(report.remarks, "\n");
}

TEST(TimeoutAdvice, ALongerTimeoutNeedsOneGapAndAShorterTimeoutAWeekOnAllNodes) {
  using ::testing::EndsWith;
  EXPECT_THAT(timeout_advice(120, 1000, 0), EndsWith("to n2, in the last 5 hours. The timeout is 1000 ms"));
  EXPECT_THAT(timeout_advice(120, 1000, 2), EndsWith("in the last 7 days. The timeout is 1000 ms"));
  EXPECT_THAT(timeout_advice(120, 1000, 3),
              EndsWith("500 ms sooner, run: holdfast cluster set HeartbeatTimeoutMs=500"));
  EXPECT_THAT(timeout_advice(120, 500, 3), EndsWith("The timeout is 500 ms"));
  EXPECT_THAT(timeout_advice(500, 1000, 3), EndsWith("The timeout is 1000 ms"));
  EXPECT_THAT(timeout_advice(510, 1000, 0), EndsWith("HeartbeatTimeoutMs=2100"));
  EXPECT_THAT(timeout_advice(16000, 20000, 0),
              EndsWith("HeartbeatTimeoutMs=29500 QuorumStallMaxMs=60000 UpdateTimeoutMs=29500"));
  EXPECT_THAT(timeout_advice(16000, 30000, 0), EndsWith("The timeout is 30000 ms"));
  EXPECT_TRUE(validate_nodes(sound()).remarks.empty());  // earlier releases
}

struct Fault {
  const char* name;
  std::function<void(CheckedNode& n2)> plant;
  const char *item, *text, *remedy;
};

api::LinkSight& to_n3(CheckedNode& node) {
  return *node.node_preflight.mutable_links(1);  // on network a
}
api::DiskSight& db(CheckedNode& node) {
  return *node.node_preflight.mutable_disks(1);
}
api::ReadinessProblem& readiness_problem(CheckedNode& node) {
  return *node.node_preflight.add_readiness_problems();
}

const std::vector<Fault> faults = {
    {"Silent",
     [](auto& n) {
       n.trouble = "it does not answer";
       n.remedy = "systemctl start holdfastd";
     },
     "service", "it does not answer", "systemctl start holdfastd"},
    {"OutsideTheCluster",
     [](auto& n) {
       n.status.set_phase("joining");
       n.status.set_phase_reason("it waits for a sponsor");
     },
     "service", "waits for a sponsor", "journalctl -u holdfastd"},
    {"OtherRelease", [](auto& n) { n.status.set_software("0.0.9"); }, "release",
     "runs 0.0.9, but most nodes run 0.1.0", "upgrade.md"},
    {"DeafOnOneNetwork",
     [](auto& n) { n.status.mutable_networks(0)->mutable_reachable_nodes()->RemoveLast(); }, "networks",
     "no heartbeats from n3 on network 'a'", "UDP port 7420"},
    {"TcpIsFiltered", [](auto& n) { to_n3(n).set_tcp_error("no connection: Connection timed out"); },
     "networks", "TCP connection to n3 on network 'a'", "nft list ruleset"},
    {"PacketsAreLost", [](auto& n) { to_n3(n).set_answers(15); }, "networks", "5 of 20 pings to n3",
     "ethtool -S eth-a"},
    {"SlowNetwork", [](auto& n) { to_n3(n).set_round_trip_us(180'000); }, "networks", "takes 180 ms",
     "tracepath n3"},
    {"SmallerPackets", [](auto& n) { to_n3(n).set_path_mtu(1500); }, "networks",
     "more than 1500 bytes do not reach n3", "ip link set dev eth-a mtu 1500"},
    {"WrongClock", [](auto& n) { n.clock_ahead_ms = -60'000; }, "clock", "-60 s", "timedatectl"},
    {"QuorumIsAway",
     [](auto& n) {
       n.status.mutable_quorum()->set_state("unreachable");
       n.status.mutable_quorum()->set_reason("no route");
     },
     "quorum", "reach the quorum: no route", "holdfast --node n2 quorum status"},
    {"QuorumPathIsBroken",
     [](auto& n) {
       auto* path = n.status.mutable_quorum()->add_paths();
       path->set_name("10.0.3.9:3260");
       path->set_error("timed out");
     },
     "quorum", "10.0.3.9:3260 does not work", "cable"},
    {"QuorumOfAnotherSize", [](auto& n) { n.node_preflight.mutable_disks(0)->set_size_bytes(64 << 20); },
     "disks", "the quorum LUN has 64 MiB on this node, but 20480 MiB", "--rescan"},
    {"AnotherQuorum", [](auto& n) { n.node_preflight.mutable_disks(0)->set_identity("naa.6001405cccc"); },
     "disks", "is naa.6001405cccc on this node", "same LUN"},
    {"DiskIsNotThere", [](auto& n) { db(n).set_error("no disk with identity naa.6001405bbbb"); }, "disks",
     "Cannot access the disk of 'db'", "iscsiadm -m node --login"},
    {"AnotherDisk", [](auto& n) { db(n).set_identity("naa.6001405dddd"); }, "disks",
     "'db' is naa.6001405dddd on this node, but naa.6001405bbbb", "holdfast resource set db Device="},
    {"DiskOfAnotherSize", [](auto& n) { db(n).set_size_bytes(uint64_t{10} << 30); }, "disks",
     "10240 MiB on this node, but 20480 MiB", "holdfast disk grow db"},
    {"BrokenPath", [](auto& n) { db(n).set_working_paths(1); }, "disks", "1 of 2 paths", "multipath -ll"},
    {"FewerPaths",
     [](auto& n) {
       db(n).set_paths(1);
       db(n).set_working_paths(1);
     },
     "disks", "1 of the 2 paths", "iscsiadm -m discovery"},
    {"NoRoom", [](auto& n) { n.node_preflight.set_free_bytes(5 << 20); }, "space", "5 MiB are free", "df -h"},
    {"NoKernelModule", [](auto& n) { n.status.mutable_nodes(0)->set_protection("watchdog"); }, "protection",
     "no kernel module", "kernel-module.md"},
    {"NoWatchdog", [](auto& n) { n.status.mutable_nodes(0)->set_protection("write gate, watchdog missing"); },
     "protection", "watchdog device", "holdfast.toml"},
    {"CannotTakeAResource",
     [](auto& n) {
       auto& it = readiness_problem(n);
       it.set_resource("app");
       it.set_why("/usr/bin/app is not installed");
     },
     "takeover", "'app': /usr/bin/app is not installed", "holdfast group drill"},
    {"ReadinessProblemWithHint",
     [](auto& n) { readiness_problem(n).set_why("/opt/app is not executable (Run: chmod +x /opt/app)"); },
     "takeover", "/opt/app is not executable", "n2. Run: chmod +x /opt/app"},
    {"ParenthesesInAName",
     [](auto& n) { readiness_problem(n).set_why("/opt/a (b is not executable (chmod +x '/opt/a (b')"); },
     "takeover", "(chmod +x '/opt/a (b')", "journalctl -u holdfastd"},
    {"SomethingOfTheNodeItself", [](auto& n) { readiness_problem(n).set_why("its certificate ends"); },
     "takeover", "its certificate ends", "on that node"},
};

TEST(Validator, HasNothingToSayOfASoundCluster) {
  const CheckReport report = validate_nodes(sound());
  EXPECT_TRUE(report.findings.empty())
      << report.findings.front().node << ": " << report.findings.front().text;
  for (const auto& node : report.nodes)
    for (const auto& item : report.items) EXPECT_EQ(report.verdict(node, item), "ok") << node << " " << item;
}

class Planted : public ::testing::TestWithParam<Fault> {};

TEST_P(Planted, IsReportedWithNodeAndHint) {
  Nodes nodes = sound();
  GetParam().plant(nodes[1]);
  const CheckReport report = validate_nodes(nodes);
  ASSERT_EQ(report.findings.size(), 1u);
  const Finding& found = report.findings.front();
  EXPECT_EQ(found.node, "n2");
  EXPECT_EQ(found.item, GetParam().item);
  EXPECT_THAT(found.text, HasSubstr(GetParam().text));
  EXPECT_THAT(found.remedy, HasSubstr(GetParam().remedy));
  EXPECT_EQ(report.verdict("n2", GetParam().item), "FAILED");
  EXPECT_EQ(report.verdict("n1", GetParam().item), "ok");
}
INSTANTIATE_TEST_SUITE_P(Validator, Planted, ::testing::ValuesIn(faults),
                         [](const auto& fault) { return std::string(fault.param.name); });

TEST(Validator, ReportsEachReasonOnce) {
  // n2 drops all packets from n3 on network b, including TCP and pings.
  Nodes nodes = sound();
  nodes[1].status.mutable_networks(1)->mutable_reachable_nodes()->RemoveLast();
  for (auto* node : {&nodes[1], &nodes[2]})
    for (auto& link : *node->node_preflight.mutable_links())
      if (link.network() == "b" && link.node() != "n1") {
        link.set_tcp_error("no connection");
        link.set_answers(0);
      }
  const CheckReport report = validate_nodes(nodes);
  ASSERT_EQ(report.findings.size(), 1u);
  EXPECT_THAT(report.findings[0].text, HasSubstr("no heartbeats from n3 on network 'b'"));
}

TEST(Validator, WhatANodeCannotTellIsNotLookedAt) {
  Nodes nodes = sound();
  nodes[0].node_preflight.Clear();  // an earlier release
  nodes[1].trouble = "away";
  for (auto& link : *nodes[2].node_preflight.mutable_links()) {  // Its firewall drops pings.
    link.set_answers(0);
    link.set_path_mtu(0);
    link.set_round_trip_us(0);
  }
  const CheckReport report = validate_nodes(nodes);
  ASSERT_EQ(report.findings.size(), 1u);
  EXPECT_EQ(report.verdict("n1", "disks"), "");
  EXPECT_EQ(report.verdict("n1", "space"), "");
  EXPECT_EQ(report.verdict("n1", "networks"), "ok");
  EXPECT_EQ(report.verdict("n2", "networks"), "");
  EXPECT_EQ(report.verdict("n3", "disks"), "ok");
}

TEST(Report, ShowsTextOfOthersAsText) {
  CheckReport report;
  report.nodes = {"n1"};
  report.items = {"disks"};
  report.remarks = {"<i>only read</i>"};
  report.add("n1", "disks", "<script>\x1b[2J\n", "a & b");
  const std::string html = page(report, "<b>");
  EXPECT_THAT(html, HasSubstr("&lt;script&gt;"));
  EXPECT_THAT(html, HasSubstr("a &amp; b"));
  EXPECT_THAT(html, HasSubstr("<p>&lt;i&gt;only read"));
  EXPECT_THAT(html, ::testing::Not(HasSubstr("<b>&lt;")));
  std::ostringstream text;
  print(text, report);
  EXPECT_EQ(text.str().find('\x1b'), std::string::npos);
  const Json json = to_json(report);
  EXPECT_FALSE(json["sound"].get<bool>());
  EXPECT_EQ(json["nodes"][0]["items"]["disks"], "FAILED");
  EXPECT_EQ(json["findings"][0]["remedy"], "a & b");
}

}  // namespace
}  // namespace holdfast::cli
