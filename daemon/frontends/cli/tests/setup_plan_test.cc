// Tests the plans of `holdfast setup`. tests/lab/test_setup.py runs them.
#include <gmock/gmock.h>

#include "frontends/cli/setup/storage.h"
#include "witness/client/names.h"

namespace holdfast::setup {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

class SetupPlan : public testing::Test {
 protected:
  SetupPlan() {
    add_host();
    add_host();
    options.quorum_disk = "aaaaaa";
    options.data_disks = {"bbbbbb"};
  }

  Host& add_host() {
    Host& host = hosts.emplace_back();
    const std::string number = std::to_string(hosts.size());
    options.hosts.push_back(host.name = host.boot_id = "n" + number);
    host.facts.free_bytes = 1 << 30;
    host.facts.networks = {{"lan", "2001:db8::" + number, 64, 1500},
                           {"lan", "192.0.2." + number, 24, 1500},
                           {"san", "198.51.100." + number, 24, 1500},
                           {"docker0", "172.17.0.1", 16, 1500}};
    host.facts.module = host.watchdog_exists = host.multipath_active = true;
    for (const auto& identity : {quorum, data, spare})
      host.disks[identity] = {"", "/dev/sdx", "unused", "", 1 << 30, 2, true};
    host.iscsi.offered[path] = "1";
    return host;
  }

  void finish_cluster() {
    Cluster cluster{{}, {"node:n1", "node:n2", quorum}, {}, {"n1", "n2"}};
    for (const Host& host : hosts)
      cluster.nodes[host.name] = {{"a", host.facts.networks[1].address},
                                  {"b", host.facts.networks[2].address}};
    for (Host& host : hosts) {
      host.cluster = cluster;
      host.cluster_id = host.facts.cluster = "prod";
      host.node_name = host.name;
      host.watchdog = "/dev/watchdog";
      host.protection = {"watchdog", "write-gate"};
      host.service_active = host.service_enabled = true;
      host.disks[quorum] = {"", "/dev/dm-0", "quorum", "", 1 << 30, 2, false};
      host.disks[data].device = "/dev/dm-1";
      host.queueing_maps = {"35000000000aaaaaa", "35000000000bbbbbb"};
    }
  }

  void remove_array() {
    for (Host& host : hosts) {
      host.disks.clear();
      host.facts.module = false;
    }
    options = {.hosts = options.hosts};
  }
  // Returns the device.
  std::string give_token(const std::string& address) {
    std::string device = witness::OutsideName{{address, 7422}, std::string(32, 'a')}.text();
    options.witness_token = witness::Token{device, "secret"}.text();
    return device;
  }

  static std::string text(const Result<Plan>& plan) {
    if (!plan) return "refused: " + plan.error().text();
    std::string out;
    for (const Step& step : plan->steps) out += step.host + "# " + step.command + "\n";
    for (const auto& note : plan->notes) out += "note: " + note + "\n";
    return out;
  }
  std::string first() const { return text(plan_hosts(hosts, options)); }
  std::string second() const { return text(plan_cluster(hosts, options)); }
  static auto refused(const char* cause) { return AllOf(StartsWith("refused"), HasSubstr(cause)); }
  static auto only_note(const char* part) { return AllOf(StartsWith("note"), HasSubstr(part)); }

  const std::string quorum = "naa.5000000000aaaaaa", data = "naa.5000000000bbbbbb",
                    spare = "naa.5000000000cccccc";
  const IscsiPath path{"iqn.x:a", "198.51.100.10:3260"};
  Hosts hosts;
  Options options;
};

TEST_F(SetupPlan, TwoHostsGetAllStepsInOrder) {
  const std::string plan = second();
  size_t at = 0;
  for (const char* part : {"n2# multipath -a 35000000000bbbbbb",
                           "--node n1 --address lan=192.0.2.1 --address san=198.51.100.1 \\", "/dev/watchdog",
                           "n1# systemctl enable", "n1# holdfast node add n2", "n2# holdfast cluster join -",
                           "--disk naa.5000000000bbbbbb", "quorum set node:n1 node:n2 naa.5000000000aaaaaa"})
    ASSERT_NE(at = plan.find(part, at), std::string::npos) << part << "\n" << plan;
  EXPECT_THAT(plan, Not(HasSubstr("cccccc")));
}

TEST_F(SetupPlan, PackagesNeedAnOptionOrATerminal) {
  const auto packages = [&](bool can_ask) { return text(plan_packages(hosts, options, can_ask)); };
  EXPECT_EQ(packages(true), "");
  options.portals = {path.portal};
  hosts[1].kernel = "6.12.57+deb13-cloud-amd64";
  hosts[1].has_iscsiadm = hosts[1].has_multipath = hosts[1].facts.module = false;
  EXPECT_EQ(packages(false), "");
  EXPECT_THAT(packages(true),
              AllOf(StartsWith("n2#"), HasSubstr("install open-iscsi multipath-tools"),
                    HasSubstr("linux-headers-cloud-amd64 "), HasSubstr("headers-6.12.57+deb13-cloud-amd64")));
  hosts[1].cluster_id = "prod";
  EXPECT_EQ(packages(true), "");
  options.install = true;
  EXPECT_THAT(packages(false), HasSubstr("open-iscsi"));
  hosts[0].has_holdfast = false;
  EXPECT_THAT(packages(false), refused("--package FILE"));
}

TEST_F(SetupPlan, OnlyTheChosenMapsHoldWrites) {
  hosts[1].queueing_maps = {"35000000000aaaaaa", "35000000000bbbbbb"};
  EXPECT_THAT(
      second(),
      AllOf(
          HasSubstr("n1# mkdir -p /etc/multipath/conf.d && for wwid in 35000000000aaaaaa 35000000000bbbbbb;"),
          Not(HasSubstr("n2# mkdir"))));
  for (auto& [identity, disk] : hosts[0].disks) disk.paths = 1;
  EXPECT_THAT(second(), Not(HasSubstr("no_path_retry")));
}

TEST_F(SetupPlan, APortalBehindNatIsUsed) {
  options.portals = {"203.0.113.5:3260"};
  for (Host& host : hosts)
    host.iscsi = parse_facts(host.name,
                             "@portal 203.0.113.5:3260\n10.0.0.5:3260,1 iqn.x:a\n== discovery 0\n== iscsi "
                             "21\n== has_holdfast 1\n")
                     .value()
                     .iscsi;
  EXPECT_THAT(first(), AllOf(HasSubstr("-T iqn.x:a -p 203.0.113.5:3260"), Not(HasSubstr("10.0.0.5"))));
}

TEST(SetupInput, AnErrorOfTheChapFileHasItsLine) {
  for (const std::string& line : {std::string("Password=secret"), std::string("secret"),
                                  std::string("username=secret"), "password=secret" + std::string(250, 'x')})
    EXPECT_THAT(chap_settings("username=u\n\n" + line, "chap").error().text(),
                AllOf(HasSubstr("chap:3"), Not(HasSubstr("secret"))));
}

TEST_F(SetupPlan, ThreeHostsNeedNoQuorumDisk) {
  add_host();
  options.quorum_disk.clear();
  EXPECT_THAT(second(),
              AllOf(HasSubstr("--quorum node:n1"), HasSubstr("quorum set node:n1 node:n2 node:n3 --yes")));
  options.keep_witnesses = true;
  EXPECT_THAT(second(), refused("would depend on n1"));
}

TEST_F(SetupPlan, TwoHostsWithoutAnArrayNeedOnlyAWitness) {
  remove_array();
  EXPECT_THAT(second(), AllOf(refused("--witness TOKEN"), HasSubstr("holdfast witness token")));
  give_token("198.51.100.2");
  EXPECT_THAT(second(), refused("belongs to n2"));
  const std::string device = give_token("192.0.2.9");
  EXPECT_EQ(first(), "");
  EXPECT_THAT(second(), AllOf(HasSubstr("--quorum node:n1"), HasSubstr("n1# holdfast witness join -\n"),
                              HasSubstr("quorum set node:n1 node:n2 " + device), Not(HasSubstr("--disk")),
                              Not(HasSubstr("note")), Not(HasSubstr(options.witness_token))));
}

TEST_F(SetupPlan, ARepeatAddsTheOutsideWitnessOnce) {
  finish_cluster();
  remove_array();
  hosts[0].cluster->witnesses = {"node:n1"};
  hosts[0].cluster->tested_nodes.clear();
  EXPECT_THAT(second(), only_note("--witness TOKEN"));
  const std::string device = give_token("192.0.2.9");
  EXPECT_THAT(second(), StartsWith("n1# holdfast witness join -\nn1# holdfast quorum set"));
  hosts[0].cluster->witnesses = {"node:n1", "node:n2", device};
  EXPECT_EQ(first() + second(), "");
  give_token("192.0.2.8");
  EXPECT_THAT(second(), only_note("applies only"));
}

TEST_F(SetupPlan, OnlySharedDisksNeedAFencingTestAndTheKernelModule) {
  options = {.hosts = options.hosts};
  give_token("192.0.2.9");
  hosts[0].facts.module = false;
  EXPECT_THAT(first(), HasSubstr("no kernel module"));
  EXPECT_THAT(second(), refused("--data-disk"));
  finish_cluster();
  add_host().disks.clear();  // The new host lacks the disks of the cluster.
  EXPECT_THAT(second(), refused("--data-disk"));
  remove_array();
  EXPECT_THAT(first() + second(), AllOf(HasSubstr("node add n3"), Not(HasSubstr("note"))));
}

TEST_F(SetupPlan, AFinishedClusterNeedsNothing) {
  finish_cluster();
  EXPECT_EQ(first() + second(), "");
  options = {.hosts = options.hosts};
  EXPECT_EQ(first() + second(), "");
}

TEST_F(SetupPlan, NeverChoosesADisk) {
  options.data_disks.clear();
  EXPECT_THAT(second(), refused("--data-disk"));
  options.quorum_disk.clear();
  EXPECT_THAT(second(), refused("--quorum-disk"));
}

TEST_F(SetupPlan, WritesOnlyToDisksThatAreEmptyOnEveryHost) {
  hosts[1].disks[data].empty = false;
  EXPECT_THAT(second(), refused("unreadable"));
  options.data_disks.push_back(spare);
  EXPECT_THAT(second(), HasSubstr("--disk " + spare));
  options.data_disks.push_back(quorum);
  EXPECT_THAT(second(), refused("is the quorum LUN"));
  hosts[0].disks[quorum].empty = false;
  EXPECT_THAT(second(), refused("not empty"));
  hosts[1].disks.erase(quorum);
  EXPECT_THAT(second(), refused("n2 does not see"));
}

TEST_F(SetupPlan, ASuffixIsUniqueAmongTheDisksOfAllHosts) {
  hosts[1].disks["naa.5000000001aaaaaa"] = {};
  EXPECT_THAT(second(), refused("several disks"));
}

TEST_F(SetupPlan, LogsInOnlyToChosenTargetsAndNearPortals) {
  options.portals = {path.portal};
  hosts[0].iscsi.offered[{"iqn.x:other", path.portal}] = "1";
  hosts[0].iscsi.offered[{path.target, "203.0.113.1:3260"}] = "1";
  EXPECT_THAT(first(), refused("--target"));
  options.targets = {path.target};
  EXPECT_THAT(first(), AllOf(HasSubstr("-T iqn.x:a"), Not(HasSubstr("other")), Not(HasSubstr("-p 203")),
                             HasSubstr("skips portal 203")));
}

TEST_F(SetupPlan, KeepsExistingRecords) {
  options.portals = {path.portal};
  options.chap_file = "-";
  for (Host& host : hosts) host.iscsi.records[path] = false;
  EXPECT_THAT(first(), AllOf(HasSubstr("record --login"), Not(HasSubstr("record -o")), Not(HasSubstr(">>"))));
  for (Host& host : hosts) host.iscsi.sessions[path] = "1";
  options.portals.clear();
  EXPECT_THAT(first(), only_note("does not log in at boot"));
}

TEST_F(SetupPlan, StartsMultipathOnlyIfItTakesNoOtherDisk) {
  hosts[1].multipath_active = false;
  EXPECT_THAT(second(), refused("find_multipaths strict"));
  hosts[1].multipath_strict = true;
  EXPECT_THAT(second(), HasSubstr("n2# systemctl enable --now multipathd"));
}

TEST_F(SetupPlan, AddsNoRecordBesideARecordWithAHostName) {
  options.portals = {path.portal};
  for (Host& host : hosts) host.iscsi.records[{path.target, "array:3260"}] = true;
  EXPECT_THAT(first(), only_note("-p array:3260 --login"));
}

TEST_F(SetupPlan, ASinglePathGetsNoMap) {
  for (auto& [identity, disk] : hosts[1].disks) disk.paths = 1;
  EXPECT_THAT(second(), AllOf(HasSubstr("n1# multipath"), Not(HasSubstr("n2# multipath"))));
}

TEST_F(SetupPlan, ChangesWitnessesOnlyWhileItAddsNodes) {
  finish_cluster();
  hosts[0].cluster->witnesses = {quorum};
  EXPECT_THAT(second(), only_note("only witness"));
  hosts[0].cluster->witnesses_pending = true;
  EXPECT_THAT(second(), StartsWith("n1# holdfast cluster check\nn1# holdfast quorum set"));
  options.keep_witnesses = true;
  EXPECT_THAT(second(), AllOf(StartsWith("n1# holdfast cluster check\nn1# holdfast db set"),
                              HasSubstr("only witness")));
}

TEST_F(SetupPlan, LoadsTheWatchdogDriverAtBoot) {
  hosts[0].watchdog_drivers = {"i6300esb"};
  hosts[1].watchdog_exists = false;
  EXPECT_THAT(first(), AllOf(HasSubstr("' i6300esb >/etc/modules-load.d/holdfast-watchdog.conf"),
                             HasSubstr("n2# modprobe softdog && echo softdog >/etc/modules-load.d/")));
  hosts[0].watchdog_driver_at_boot = true;
  EXPECT_THAT(first(), testing::Not(HasSubstr("i6300esb")));
}

TEST_F(SetupPlan, LoadsTheDriverOfAMemberAtBoot) {
  finish_cluster();
  hosts[0].watchdog_drivers = {"i6300esb"};
  hosts[0].watchdog_busy = true;
  EXPECT_THAT(first(), HasSubstr("' i6300esb >/etc/modules-load.d/holdfast-watchdog.conf"));
}

TEST_F(SetupPlan, ReplacesTheChipsetTimerOfQemu) {
  hosts[0].has_qemu_timer = hosts[1].has_qemu_timer = true;
  hosts[0].watchdog_drivers = {"i6300esb"};
  EXPECT_THAT(first(), AllOf(HasSubstr("n1# echo blacklist iTCO_wdt"), HasSubstr("modprobe -a i6300esb"),
                             testing::Not(HasSubstr("n1# modprobe softdog")),
                             HasSubstr("n2# echo blacklist iTCO_wdt"), HasSubstr("n2# modprobe softdog")));
}

TEST_F(SetupPlan, LeavesABusyWatchdogAlone) {
  hosts[1].watchdog_busy = true;
  EXPECT_THAT(second(), AllOf(HasSubstr("device = \"\""), HasSubstr("note: No watchdog resets n2")));
}

TEST_F(SetupPlan, OnlyReportsANecessaryRestart) {
  finish_cluster();
  hosts[1].protection.clear();
  EXPECT_THAT(second(), only_note("systemctl restart holdfastd"));
}

TEST_F(SetupPlan, OpensOnlyTheZonesOfClusterNetworks) {
  hosts[1].other_firewalls = {"nft"};
  EXPECT_THAT(first(), only_note("th dport { 7420, 7422 } accept"));
  hosts[0].closed_zones = {{"lan", "public"}, {"san", "internal"}};
  options.networks = {"b=198.51.100.0/24"};
  EXPECT_THAT(first(), AllOf(HasSubstr("--zone=internal --permanent"), Not(HasSubstr("public")),
                             Not(HasSubstr("reload"))));
}

TEST_F(SetupPlan, ANewNodeGetsTheNetworksAndDisksOfTheCluster) {
  finish_cluster();
  hosts[1].has_ca_key = true;
  add_host();
  EXPECT_THAT(second(),
              AllOf(HasSubstr("n3# multipath -a 35000000000aaaaaa"), HasSubstr("quorum set"),
                    HasSubstr("n2# holdfast node add n3 --address a=192.0.2.3 --address b=198.51.100.3\n")));
  for (const int member : {0, 1}) {
    hosts[member].cluster->nodes["n3"] = {{"a", "192.0.2.3"}};
    hosts[member].cluster->witnesses.back() = "witness://elsewhere";
  }
  EXPECT_THAT(second(), AllOf(HasSubstr("--renew"), Not(HasSubstr("quorum set"))));
}

TEST_F(SetupPlan, ChecksANewNodeAlsoWithoutAFencingTest) {
  finish_cluster();
  add_host();
  options.no_fencing_test = true;
  EXPECT_THAT(second(), HasSubstr("n1# holdfast cluster check\n"));
}

TEST_F(SetupPlan, ReportsAClusterDiskWithoutAMap) {
  finish_cluster();
  hosts[1].disks[data] = {"", "/dev/sdx", "resource", "", 1 << 30, 2, false};
  EXPECT_THAT(second(), only_note("n2 has no multipath map"));
}

TEST_F(SetupPlan, ReportsANetworkOptionWithoutEffect) {
  finish_cluster();
  options.networks = {"a=192.0.2.0/24"};
  EXPECT_EQ(first(), "");
  options.networks = {"a=198.51.100.0/24"};
  EXPECT_THAT(first(), only_note("only to a new cluster"));
}

TEST_F(SetupPlan, RefusesAReinstalledNodeBeforeAnyStep) {
  finish_cluster();
  hosts[1].cluster_id.clear();
  hosts[1].cluster.reset();
  EXPECT_THAT(first(), refused("node replace n2"));
  hosts[0].cluster->pending_nodes = {"n2"};
  EXPECT_EQ(first(), "");
}

TEST_F(SetupPlan, KeepsTheFirewallOfAMember) {
  finish_cluster();
  hosts[0].closed_zones = {{"lan", "public"}};
  EXPECT_EQ(first(), "");
  add_host();
  EXPECT_THAT(first(), only_note("zone public"));
}

TEST_F(SetupPlan, ANewNodeDoesNotActivateTheDisksOfTheCluster) {
  finish_cluster();
  for (Host& host : hosts) host.disks[spare].use = "resource";
  add_host().disks[spare].use = "host";
  options.portals = {path.portal};
  EXPECT_THAT(first(), StartsWith("n3# printf '%s\\n' " + spare + " >/run/"));
  EXPECT_THAT(second(), refused("volume or array"));
}

TEST_F(SetupPlan, RefusesWrongHosts) {
  finish_cluster();
  hosts[0].facts.initiator = hosts[1].facts.initiator = "iqn.x:clone";
  EXPECT_THAT(first(), refused("same iSCSI name"));
  hosts[0].cluster->nodes["n9"] = {};
  EXPECT_THAT(first(), refused("holdfast setup n1 n2 n9"));
  hosts[1].service_active = false;
  EXPECT_THAT(first(), refused("stopped"));
  hosts[1].cluster_id = "other";
  EXPECT_THAT(first(), refused("already node"));
  hosts[1].boot_id = hosts[0].boot_id;
  EXPECT_THAT(first(), refused("same machine"));
}

TEST(SetupInput, RejectsBadInputWithoutQuotingSecrets) {
  EXPECT_EQ(parse_portal("2001:db8::1").value(), "[2001:db8::1]:3260");
  EXPECT_EQ(parse_portal("[2001:db8::1]:99").value(), "[2001:db8::1]:99");
  EXPECT_EQ(parse_portal("2001:DB8:0::1").value(), "[2001:db8::1]:3260");
  EXPECT_FALSE(parse_portal("192.0.2.1:99999"));
  EXPECT_THAT(chap_settings("username=u\r\npassword = a=b\n# room 2\n", "chap").value(),
              HasSubstr("auth.password = a=b\n"));
  for (const char* text : {"hunter2", "password=hunter2", "username=u\npassword=hunter2\npassword_in=x"}) {
    const auto settings = chap_settings(text, "chap");
    ASSERT_FALSE(settings);
    EXPECT_THAT(settings.error().text(), Not(HasSubstr("hunter2")));
  }
  EXPECT_FALSE(parse_facts("n1", "Welcome\n== host 127\n"));
}

}  // namespace
}  // namespace holdfast::setup
