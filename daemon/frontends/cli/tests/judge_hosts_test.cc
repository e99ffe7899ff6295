// Tests `cluster check --ssh` and `host check`.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <functional>
#include <mutex>
#include <nlohmann/json.hpp>

#include "check/host/check_host.h"
#include "check/host/host_meeting.h"
#include "cli_run.h"

namespace holdfast::cli {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using Hosts = std::vector<CheckedHost>;

constexpr uint64_t gib = uint64_t{1} << 30;

HostFacts facts_of(int number) {
  const std::string end = std::to_string(number);
  HostFacts out;
  out.name = "n" + end;
  out.release = "0.1.0 (protocol 2-3)";
  out.kernel = "6.1.0";
  out.initiator = "iqn.1993-08.org.debian:01:" + end;
  out.module = true;
  out.free_bytes = gib;
  out.networks = {{"eth0", "10.0.1." + end, 24, 1500},
                  {"eth1", "10.0.2." + end, 24, 9000},
                  {"docker0", "172.17.0.1", 16, 1500}};
  // The second disk is local, although it has the same name on each machine.
  out.disks = {{"/dev/sdb", number == 3 ? "naa.6001AA" : "naa.6001aa", 20 * gib, 2, 2, true, ""},
               {"/dev/sda", "t10.ATA QEMU HARDDISK QM00001", 10 * gib, 1, 1, false, "mounted"}};
  for (int other = 1; other <= 3; ++other)
    if (other != number)
      out.peers.push_back({"n" + std::to_string(other), "10.0.1." + std::to_string(other), "", "", true});
  return out;
}

Hosts sound_hosts() {
  Hosts out;
  for (int i = 1; i <= 3; ++i) out.push_back({"root@n" + std::to_string(i), "", "", facts_of(i), i * 300});
  return out;
}

TEST(JudgeHosts, WeaknessesAreWarnings) {
  Hosts hosts = sound_hosts();
  for (auto& host : hosts) host.facts.module = host.facts.clock_synchronized = false;
  const CheckReport report = validate_hosts(hosts);
  EXPECT_TRUE(report.findings.empty());
  EXPECT_EQ(report.verdict("root@n1", "clock"), "warning");
  EXPECT_EQ(report.verdict("root@n1", "protection"), "warning");
}

struct HostFault {
  const char* name;
  std::function<void(CheckedHost&)> plant;
  const char *item, *text, *remedy;
};

const std::vector<HostFault> host_faults = {
    {"Silent",
     [](auto& h) {
       h.trouble = "ssh does not get there";
       h.remedy = "ssh-copy-id";
     },
     "service", "ssh does not get there", "ssh-copy-id"},
    {"InACluster", [](auto& h) { h.facts.cluster = "old"; }, "service", "node of cluster 'old'",
     "holdfast cluster destroy"},
    {"PortIsTaken", [](auto& h) { h.facts.port_error = "TCP port 7420 cannot be had"; }, "service",
     "another program", "ss -lnptu"},
    {"OtherRelease", [](auto& h) { h.facts.release = "0.0.9"; }, "release", "release 0.0.9", "same package"},
    {"WrongClock", [](auto& h) { h.clock_ahead_ms += 91'000; }, "clock", "90 s", "timedatectl"},
    {"NoRoom", [](auto& h) { h.facts.free_bytes = 1 << 20; }, "space", "1 MiB", "df -h"},
    {"NoModule", [](auto& h) { h.facts.module = false; }, "protection", "no kernel module",
     "kernel-module.md"},
    {"CopiedMachine", [](auto& h) { h.facts.initiator = facts_of(1).initiator; }, "disks",
     "same iSCSI name as root@n1", "iscsi-iname"},
    {"PortIsFiltered", [](auto& h) { h.facts.peers[1].udp_error = "no answer"; }, "networks",
     "Cannot reach port 7420 of n3 at 10.0.1.3 by UDP", "nft list ruleset"},
    {"UnknownName", [](auto& h) { h.facts.peers[0].resolves = false; }, "networks", "resolve the name n1",
     "10.0.1.1 n1"},
    {"LargerPackets", [](auto& h) { h.facts.networks[0].mtu = 9000; }, "networks", "MTU of eth0 is 9000",
     "ip link set dev eth0 mtu 1500"},
    {"NoSharedNetwork",
     [](auto& h) {
       h.facts.networks = {{"eth0", "192.0.2.1", 24, 1500}};
     },
     "networks", "no address in 10.0.1.0/24", "ip -br address"},
    {"DiskIsNotSeen", [](auto& h) { h.facts.disks.erase(h.facts.disks.begin()); }, "disks",
     "does not see disk naa.6001aa", "iscsiadm"},
    {"DiskOfAnotherSize", [](auto& h) { h.facts.disks[0].size_bytes = gib; }, "disks",
     "has 1024 MiB, but 20480 MiB", "--rescan"},
    {"FewerPaths", [](auto& h) { h.facts.disks[0].working_paths = 1; }, "disks", "1 working paths",
     "multipath"},
    {"NoReservations", [](auto& h) { h.facts.disks[0].reservations = false; }, "disks",
     "does not support persistent reservations", "holdfast disk probe /dev/disk/by-id/wwn-0x6001aa"},
    {"MountedThere", [](auto& h) { h.facts.disks[0].in_use = "mounted"; }, "disks", "is in use: mounted",
     "findmnt /dev/disk/by-id/wwn-0x6001aa"},
};

TEST(JudgeHosts, HasNothingToSayOfGoodMachines) {
  const CheckReport report = validate_hosts(sound_hosts());
  EXPECT_TRUE(report.findings.empty())
      << report.findings.front().node << ": " << report.findings.front().text;
  ASSERT_EQ(report.remarks.size(), 1u);
  EXPECT_EQ(report.remarks[0], "All machines are in 10.0.1.0/24, 10.0.2.0/24");
  for (const auto& node : report.nodes)
    for (const auto& item : report.items) EXPECT_EQ(report.verdict(node, item), "ok") << node << " " << item;
}

class PlantedHost : public ::testing::TestWithParam<HostFault> {};

TEST_P(PlantedHost, IsReportedWithAHint) {
  Hosts hosts = sound_hosts();
  GetParam().plant(hosts[1]);
  const CheckReport report = validate_hosts(hosts);
  const auto found = std::find_if(report.findings.begin(), report.findings.end(), [](const Finding& f) {
    return f.text.find(GetParam().text) != std::string::npos;
  });
  ASSERT_NE(found, report.findings.end());
  EXPECT_EQ(found->node, "root@n2");
  EXPECT_EQ(found->item, GetParam().item);
  EXPECT_THAT(found->remedy, HasSubstr(GetParam().remedy));
  for (const Finding& f : report.findings)
    EXPECT_TRUE(f.node == "root@n2" || f.text == "No disk is shared by all machines") << f.text;
}
INSTANTIATE_TEST_SUITE_P(JudgeHosts, PlantedHost, ::testing::ValuesIn(host_faults),
                         [](const auto& fault) { return std::string(fault.param.name); });

TEST(HostFacts, TravelThroughWhatLoginsSay) {
  const HostFacts sent = facts_of(2);
  const std::string text = "Warning: added 'n2'\n{ not JSON\n" + to_json(sent).dump(1) + "\nbye {\n";
  const auto got = read_host_facts(text);
  ASSERT_TRUE(got);
  EXPECT_EQ(to_json(*got), to_json(sent));
  EXPECT_FALSE(read_host_facts("command not found"));
  EXPECT_FALSE(read_host_facts("{\"error\": \"permission\"}"));
  const auto odd = read_host_facts(R"({"release": 7, "disks": [3, {"paths": "many"}], "time_ms": null})");
  ASSERT_TRUE(odd);
  EXPECT_EQ(odd->disks.size(), 1u);
}

TEST(Ssh, AsksEachMachineAndLetsThemMeet) {
  testing::CliRun cli;
  std::mutex mutex;
  std::vector<std::vector<std::string>> asked;
  cli.context.environment.run = [&](const std::vector<std::string>& argv, Duration) -> ProgramResult {
    const std::string& host = argv[argv.size() - 2];
    std::lock_guard lock(mutex);
    asked.push_back(argv);
    if (host == "n3") return {127, "bash: line 1: holdfast: command not found"};
    HostFacts facts = facts_of(host == "n1" ? 1 : 2);
    facts.time_ms = 1'790'000'000'000;
    if (host == "n2") facts.name = "n2; reboot";  // This name must not reach a shell.
    if (argv.back().find("--peer") == std::string::npos) facts.peers.clear();
    return {0, to_json(facts).dump(1)};
  };
  EXPECT_EQ(cli({"cluster", "check", "--ssh", "n1,n2,n3", "--json"}), exit_failed) << cli.err.str();
  const Json report = Json::parse(cli.out.str());
  ASSERT_EQ(report["findings"].size(), 1u) << cli.out.str();
  EXPECT_EQ(report["findings"][0]["node"], "n3");
  EXPECT_THAT(report["findings"][0]["remedy"].get<std::string>(), HasSubstr("apt install"));
  ASSERT_EQ(asked.size(), 4u) << "n1 has no peer with a valid name";
  EXPECT_THAT(asked[0], ::testing::Contains("BatchMode=yes"));
  EXPECT_THAT(asked[3].back(), HasSubstr("--peer n1=10.0.1.1 --peer n1=10.0.2.1"));
  for (const auto& argv : asked) EXPECT_THAT(argv.back(), Not(HasSubstr(";")));
  EXPECT_EQ(cli({"cluster", "check", "--ssh", "n1,-oProxyCommand=x"}), exit_usage);
}

TEST(Meeting, TellsWhoAnswersOnThePort) {
  std::vector<HostPeer> peers(2);
  peers[0].address = "127.0.0.1";  // this very meeting
  peers[1].address = "127.0.0.1";
  // Outgoing connections and the transport tests use only higher ports.
  const uint16_t port = 9420;
  const Status met = meet(&peers, port, Duration::milliseconds(600));
  ASSERT_TRUE(met) << met.error().text();
  EXPECT_EQ(peers[0].tcp_error + peers[0].udp_error, "");
  const int fd = socket(AF_INET, SOCK_STREAM, 0);
  const int on = 1;
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  sockaddr_in here{};
  here.sin_family = AF_INET;
  here.sin_port = htons(port);
  ASSERT_EQ(bind(fd, reinterpret_cast<sockaddr*>(&here), sizeof here), 0);
  ASSERT_EQ(listen(fd, 1), 0);
  const Status taken = meet(&peers, port, Duration::milliseconds(1));
  close(fd);
  ASSERT_FALSE(taken);
  EXPECT_THAT(taken.error().text(), HasSubstr("Cannot listen on TCP port 9420"));
}

}  // namespace
}  // namespace holdfast::cli
