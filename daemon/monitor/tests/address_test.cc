// ip-address on a pair of virtual interfaces in network namespaces of their own.
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <thread>

#include "harness.h"
#include "netaddr/netlink.h"

namespace holdfast::monitor {
namespace {

// Two namespaces joined by a cable: `node` has 10.7.0.1/24 on c0, `peer` has 10.7.0.2/24 on c0.
class Address : public ::testing::Test {
 protected:
  void SetUp() override {
    if (geteuid() != 0) GTEST_SKIP() << "needs root for network namespaces";
    static int count = 0;
    std::string id = std::to_string(getpid()) + "-" + std::to_string(++count);
    node_ = "hfn" + id;
    peer_ = "hfp" + id;
    run("ip netns add " + node_ + " && ip netns add " + peer_ + " && ip -n " + node_ +
        " link add c0 type veth peer name c0 netns " + peer_);
    for (const auto& [name, address] : {std::pair{node_, "10.7.0.1/24"}, std::pair{peer_, "10.7.0.2/24"}})
      run("ip -n " + name + " addr add " + address + " dev c0 && ip -n " + name +
          " link set c0 up && ip -n " + name + " link set lo up");
    ASSERT_TRUE(eventually(
        [&] { return output("ip -n " + node_ + " link show c0").find("LOWER_UP") != std::string::npos; }));
  }
  void TearDown() override {
    for (const auto& name : {node_, peer_})
      if (!name.empty()) run("ip netns del " + name);
  }
  static void run(const std::string& command) { EXPECT_EQ(system(command.c_str()), 0) << command; }
  static std::string output(const std::string& command) {
    FILE* pipe = popen((command + " 2>&1").c_str(), "r");
    std::string out;
    char chunk[512];
    while (fgets(chunk, sizeof chunk, pipe) != nullptr) out += chunk;
    pclose(pipe);
    return out;
  }
  bool has(const std::string& netns, const std::string& address) {
    return output("ip -n " + netns + " addr show dev c0").find(address + "/") != std::string::npos;
  }
  bool peer_reaches(const std::string& address) {
    return system(("ip netns exec " + peer_ + " ping -c1 -W1 -q " + address + " >/dev/null 2>&1").c_str()) ==
           0;
  }
  MonitorOptions options() {
    MonitorOptions o;
    o.netns = node_;
    return o;
  }
  std::string node_, peer_;
};

const Parameters vip = {{"Address", "10.7.0.77"}, {"SubnetMask", "255.255.255.0"}};

TEST_F(Address, ComesAndGoes) {
  MonitorProcess m(options());
  m.run(Order::OPEN, "ip", "ip-address", vip);
  auto online = m.run(Order::ONLINE, "ip", "", vip);
  ASSERT_EQ(online.state(), State::ONLINE) << online.message();
  EXPECT_TRUE(has(node_, "10.7.0.77"));
  EXPECT_TRUE(peer_reaches("10.7.0.77"));
  EXPECT_EQ(m.run(Order::OFFLINE, "ip").state(), State::OFFLINE);
  EXPECT_FALSE(has(node_, "10.7.0.77"));
}

TEST_F(Address, IsRefreshedBeyondItsLifetime) {
  MonitorProcess m(options());
  auto p = vip;
  p.push_back({"ValidLifetime", "1"});
  m.bring_up("ip", "ip-address", p);
  Instant until = uptime_now() + Duration::milliseconds(3500);
  while (uptime_now() < until) {
    ASSERT_TRUE(has(node_, "10.7.0.77"));
    usleep(50000);
  }
}

TEST_F(Address, TheKernelRemovesItFromAStoppedMonitor) {
  MonitorProcess m(options());
  m.bring_up("ip", "ip-address", vip);
  m.signal(SIGSTOP);
  Instant begin = uptime_now();
  EXPECT_TRUE(eventually([&] { return !has(node_, "10.7.0.77"); }, 6000));
  EXPECT_LT((uptime_now() - begin).ms(), 3500);
  m.signal(SIGCONT);
}

TEST_F(Address, TheKernelRemovesWhatCannotBeDeleted) {
  auto o = options();
  o.preload = NO_ADDRESS_DELETE;
  MonitorProcess m(o);
  m.bring_up("ip", "ip-address", vip);
  const Instant begin = uptime_now();
  const Report left = m.run(Order::TERMINATE, "ip");
  EXPECT_EQ(left.state(), State::FAILED) << left.message();
  EXPECT_TRUE(left.dirty());
  ASSERT_TRUE(has(node_, "10.7.0.77"));
  EXPECT_TRUE(eventually([&] { return !has(node_, "10.7.0.77"); }, 6000))
      << "renewed, though the lease is valid";
  EXPECT_LT((uptime_now() - begin).ms(), 3500);
}

TEST_F(Address, IsWithheldWhenTheLeaseLapsesAndComesBack) {
  auto o = options();
  o.grant = false;
  MonitorProcess m(o);
  m.bring_up_for(Duration::milliseconds(1000), "ip", "ip-address", vip);
  ASSERT_TRUE(m.wait_report([](const Report& r) { return r.held(); }));
  EXPECT_FALSE(has(node_, "10.7.0.77")) << "at once, not when the kernel expires it";
  m.grant_for(Duration::seconds(60));
  ASSERT_TRUE(m.wait_report([](const Report& r) { return !r.held(); }));
  EXPECT_TRUE(has(node_, "10.7.0.77"));
  EXPECT_EQ(m.run(Order::OFFLINE, "ip").state(), State::OFFLINE);
  EXPECT_FALSE(has(node_, "10.7.0.77"));
}

TEST_F(Address, AwaitsAnOwnerThatStillAnswers) {
  run("ip -n " + peer_ + " addr add 10.7.0.77/24 dev c0 valid_lft 2 preferred_lft 2");
  MonitorProcess m(options());
  m.run(Order::OPEN, "ip", "ip-address", vip);
  uint64_t order = m.order(Order::ONLINE, "ip", "", vip);
  auto waiting =
      m.wait_report([](const Report& r) { return r.message().find("still in use by") != std::string::npos; });
  ASSERT_TRUE(waiting);
  EXPECT_FALSE(has(node_, "10.7.0.77"));
  auto online = m.result_of(order);
  ASSERT_TRUE(online);
  EXPECT_EQ(online->state(), State::ONLINE);
  EXPECT_FALSE(has(peer_, "10.7.0.77")) << "it was given up first";
}

TEST_F(Address, TakesItFromOneThatNeverGivesUp) {
  run("ip -n " + peer_ + " addr add 10.7.0.77/24 dev c0");
  MonitorProcess m(options());
  auto p = vip;
  p.push_back({"AwaitConflict", "200"});
  auto online = m.bring_up("ip", "ip-address", p);
  EXPECT_NE(online.message().find("added and announced"), std::string::npos) << online.message();
  EXPECT_TRUE(has(node_, "10.7.0.77"));
}

TEST_F(Address, CarrierLossIsAFailureAtOnce) {
  MonitorProcess m(options());
  m.bring_up("ip", "ip-address", vip);
  run("ip -n " + peer_ + " link set c0 down");
  auto failed = m.wait_state("ip", State::FAILED);
  ASSERT_TRUE(failed);
  EXPECT_NE(failed->message().find("lost its carrier"), std::string::npos) << failed->message();
  EXPECT_FALSE(has(node_, "10.7.0.77"));
  auto again = m.run(Order::ONLINE, "ip", "", vip);
  EXPECT_EQ(again.state(), State::FAILED);
  EXPECT_NE(again.message().find("no carrier"), std::string::npos) << again.message();
}

TEST_F(Address, DoesNotComeOnlineWhenTheCarrierWentWhileItWaited) {
  run("ip -n " + peer_ + " addr add 10.7.0.77/24 dev c0");
  MonitorProcess m(options());
  auto p = vip;
  p.push_back({"AwaitConflict", "60000"});
  m.run(Order::OPEN, "ip", "ip-address", p);
  const uint64_t order = m.order(Order::ONLINE, "ip", "", p);
  ASSERT_TRUE(m.wait_report(
      [](const Report& r) { return r.message().find("still in use by") != std::string::npos; }));
  run("ip -n " + peer_ + " link set c0 down");
  const auto result = m.result_of(order);
  ASSERT_TRUE(result);
  EXPECT_EQ(result->state(), State::FAILED);
  EXPECT_FALSE(has(node_, "10.7.0.77"));
}

TEST_F(Address, AnnouncesItself) {
  // The peer remembers another MAC for the address; an announcement corrects it.
  run("ip -n " + peer_ + " neigh replace 10.7.0.77 lladdr 02:00:00:00:00:99 nud stale dev c0");
  MonitorProcess m(options());
  m.bring_up("ip", "ip-address", vip);
  EXPECT_TRUE(eventually([&] {
    return output("ip -n " + peer_ + " neigh show 10.7.0.77").find("02:00:00:00:00:99") == std::string::npos;
  }));
}

TEST_F(Address, AnnouncesTheNewMacOfItsInterfaceAtOnce) {
  MonitorProcess m(options());
  auto p = vip;
  p.push_back({"AnnounceCount", "3"});
  m.bring_up("ip", "ip-address", p);
  ASSERT_TRUE(peer_reaches("10.7.0.77"));
  run("ip -n " + node_ +
      " link set c0 address 02:00:00:00:00:42");  // as a bond does with fail_over_mac=active
  EXPECT_TRUE(eventually([&] {
    return output("ip -n " + peer_ + " neigh show 10.7.0.77").find("02:00:00:00:00:42") != std::string::npos;
  }));
}

TEST_F(Address, TakesThePrefixOfTheNetworkAroundIt) {
  run("ip -n " + node_ + " addr add 10.9.16.1/20 dev c0 && ip -n " + node_ + " addr add 10.5.0.1/30 dev lo");
  MonitorProcess m(options());
  for (const auto& [address, prefix] :
       {std::pair{"10.7.0.77", "/24 "}, std::pair{"10.9.17.77", "/20 "}, std::pair{"10.5.0.2", "/30 "}}) {
    const Parameters p = {{"Address", address}};
    m.run(Order::OPEN, "ip", "ip-address", p);
    const auto online = m.run(Order::ONLINE, "ip", "", p);
    ASSERT_EQ(online.state(), State::ONLINE) << online.message();
    EXPECT_NE(output("ip -n " + node_ + " -o addr show").find(address + std::string(prefix)),
              std::string::npos);
    EXPECT_EQ(m.run(Order::OFFLINE, "ip").state(), State::OFFLINE);
  }
}

TEST_F(Address, FindsItsInterfaceWithAnyPrefix) {
  for (const char* own : {"10.6.0.1/32", "fd07::1/64", "fd08::1/128"})
    run("ip -n " + node_ + " addr add " + own + " dev c0");
  run("ip -n " + node_ + " addr add 10.7.0.200/32 dev lo");
  MonitorProcess m(options());
  for (const auto& [address, prefix] : std::vector<std::pair<std::string, std::string>>{{"10.7.0.77", "32"},
                                                                                        {"10.7.0.77", "28"},
                                                                                        {"10.7.0.77", "16"},
                                                                                        {"10.6.0.77", "24"},
                                                                                        {"fd07::77", "128"},
                                                                                        {"fd08::77", "64"}}) {
    m.bring_up("ip", "ip-address", {{"Address", address}, {"PrefixLength", prefix}});
    EXPECT_NE(output("ip -n " + node_ + " addr show dev c0").find(address + "/" + prefix), std::string::npos)
        << address << "/" << prefix;
    EXPECT_EQ(m.run(Order::OFFLINE, "ip").state(), State::OFFLINE);
    EXPECT_FALSE(has(node_, address));
  }
}

TEST_F(Address, IsDefendedAgainstAnotherClaim) {
  MonitorProcess m(options());
  auto p = vip;
  p.push_back({"AnnounceCount", "1"});
  m.bring_up("ip", "ip-address", p);
  // Configured there by mistake.
  run("ip -n " + peer_ + " addr add 10.7.0.77/32 dev c0");
  run("ip netns exec " + peer_ + " arping -q -A -c 1 -I c0 -s 10.7.0.77 10.7.0.77");
  EXPECT_TRUE(m.pump_until(
      [&] {
        return std::any_of(m.log().begin(), m.log().end(), [](const auto& line) {
          return line.find("also claimed by") != std::string::npos;
        });
      },
      10000));
}

TEST_F(Address, IsTheSourceOfWhatLeavesAndItsRoutesGoWithIt) {
  run("ip -n " + node_ + " route add default via 10.7.0.2");
  const std::string before = output("ip -n " + node_ + " route");
  MonitorProcess m(options());
  auto p = vip;
  p.push_back({"SourceAddress", "1"});
  m.bring_up("ip", "ip-address", p);
  EXPECT_NE(output("ip -n " + node_ + " route get 10.8.0.1").find("src 10.7.0.77"), std::string::npos);
  EXPECT_NE(output("ip -n " + node_ + " route get 10.7.0.2").find("src 10.7.0.77"), std::string::npos);
  EXPECT_EQ(m.run(Order::OFFLINE, "ip").state(), State::OFFLINE);
  EXPECT_EQ(output("ip -n " + node_ + " route"), before);
}

// As networkd and ifupdown change it, and people.
TEST_F(Address, IsTheSourceByAnotherGatewayToo) {
  const std::string route = "ip -n " + node_ + " route ", get = route + "get 10.8.0.1";
  run(route + "add default via 10.7.0.2 metric 100 && " + route + "add 10.9.0.0/16 via 10.7.0.2");
  MonitorProcess m(options());
  auto p = vip;
  p.push_back({"SourceAddress", "1"});
  m.bring_up("ip", "ip-address", p);
  const auto leaves_by = [&](const std::string& command, const std::string& gateway) {
    return m.pump_until(
        [&] { return output(command).find("via " + gateway + " dev c0 src 10.7.0.77") != std::string::npos; },
        10000);
  };
  EXPECT_TRUE(leaves_by(get, "10.7.0.2"));
  run(route + "replace default via 10.7.0.3 metric 100");
  EXPECT_TRUE(leaves_by(get, "10.7.0.3"));
  run(route + "del default metric 100 && " + route + "add default via 10.7.0.4 metric 100");
  EXPECT_TRUE(leaves_by(get, "10.7.0.4"));
  run(route + "replace 10.9.0.0/16 via 10.7.0.3");
  EXPECT_TRUE(leaves_by(route + "get 10.9.0.1", "10.7.0.3"));
  EXPECT_EQ(m.run(Order::OFFLINE, "ip").state(), State::OFFLINE);
  EXPECT_EQ(output(route + "show default"), "default via 10.7.0.4 dev c0 metric 100 \n");
}

// A restart of networkd or ifupdown puts the node's own address behind that of the cluster.
TEST_F(Address, TheNodeKeepsItsOwnWhenItGoes) {
  run("ip netns exec " + node_ +
      " sysctl -qw net.ipv4.conf.all.promote_secondaries=0 "
      "net.ipv4.conf.c0.promote_secondaries=0");
  MonitorProcess m(options());
  m.bring_up("ip", "ip-address", vip);
  run("ip -n " + node_ + " addr del 10.7.0.1/24 dev c0");
  ASSERT_TRUE(m.pump_until([&] { return has(node_, "10.7.0.77"); }, 10000));
  run("ip -n " + node_ + " addr add 10.7.0.1/24 dev c0");
  EXPECT_EQ(m.run(Order::OFFLINE, "ip").state(), State::OFFLINE);
  EXPECT_TRUE(has(node_, "10.7.0.1"));
}

// udev has systemd-sysctl set up each new interface by the system's files.
TEST_F(Address, AnInterfaceOfItsOwnIsReachedWhereFiltersAreStrict) {
  ScratchDir folder;
  const std::string file = folder.path() + "/50-redhat.conf";
  run("echo 'net.ipv4.conf.*.rp_filter = 1' >" + file);
  MonitorProcess m(options());
  auto p = vip;
  p.push_back({"OwnInterface", "db0"});
  m.bring_up("ip", "ip-address", p);
  run("ip netns exec " + node_ + " /lib/systemd/systemd-sysctl --prefix=/net/ipv4/conf/db0 " + file);
  EXPECT_TRUE(m.pump_until([&] { return peer_reaches("10.7.0.77"); }, 10000));
}

TEST_F(Address, OnAnInterfaceOfItsOwnItKeepsItsMac) {
  auto mac = [&] { return output("ip -n " + peer_ + " neigh show 10.7.0.77 | grep -o 'lladdr [0-9a-f:]*'"); };
  auto p = vip;
  p.push_back({"OwnInterface", "db0"});
  MonitorProcess m(options());
  m.bring_up("ip", "ip-address", p);
  EXPECT_TRUE(peer_reaches("10.7.0.77"));
  const std::string first = mac();
  EXPECT_NE(first.find("lladdr 02:"), std::string::npos) << first;
  EXPECT_EQ(output("ip -n " + node_ + " link show c0").find(first.substr(7)), std::string::npos);
  // What the node asks for does not give the address another MAC either.
  run("ip -n " + node_ + " neigh flush all");
  run("ip netns exec " + node_ + " ping -c1 -W1 -q -I 10.7.0.77 10.7.0.2 >/dev/null");
  EXPECT_EQ(mac(), first);
  EXPECT_EQ(m.run(Order::OFFLINE, "ip").state(), State::OFFLINE);
  EXPECT_NE(output("ip -n " + node_ + " link show db0").find("does not exist"), std::string::npos);
  EXPECT_EQ(m.run(Order::ONLINE, "ip", "", p).state(), State::ONLINE);
  EXPECT_TRUE(peer_reaches("10.7.0.77"));
  EXPECT_EQ(mac(), first);
}

TEST_F(Address, AnInterfaceOfThatNameIsNotTouched) {
  run("ip -n " + node_ + " link add db0 type veth peer name db1");
  MonitorProcess m(options());
  auto p = vip;
  p.push_back({"OwnInterface", "db0"});
  m.run(Order::OPEN, "ip", "ip-address", p);
  auto online = m.run(Order::ONLINE, "ip", "", p);
  EXPECT_EQ(online.state(), State::FAILED);
  EXPECT_NE(online.message().find("db0 already exists"), std::string::npos) << online.message();
  EXPECT_NE(output("ip -n " + node_ + " link show db0").find("db0@db1"), std::string::npos);
}

TEST_F(Address, WrongPropertiesAreExplained) {
  MonitorProcess m(options());
  auto message = [&](const Parameters& p) {
    auto opened = m.run(Order::OPEN, "ip", "ip-address", p);
    return opened.error() != 0 ? opened.message() : m.run(Order::ONLINE, "ip", "", p).message();
  };
  EXPECT_NE(message({}).find("Address"), std::string::npos);
  EXPECT_NE(message({{"Address", "10.7.0"}}).find("not an IPv4 or IPv6"), std::string::npos);
  EXPECT_NE(message({{"Address", "10.7.0.9"}, {"SubnetMask", "255.0.255.0"}}).find("not contiguous"),
            std::string::npos);
  EXPECT_NE(message({{"Address", "10.99.0.9"}}).find("no interface has an address in the subnet"),
            std::string::npos);
  EXPECT_NE(message({{"Address", "10.7.0.9"}, {"Network", "nosuch0"}}).find("nosuch0"), std::string::npos);
  EXPECT_NE(message({{"Address", "10.7.0.1"}, {"Network", "c0"}}).find("outside Holdfast"),
            std::string::npos);
}

TEST_F(Address, TheSweepRemovesWhatAKilledMonitorLeft) {
  ScratchDir state;
  auto o = options();
  o.state_dir = state.path();
  auto p = vip;
  p.push_back({"ValidLifetime", "600"});
  p.push_back({"OwnInterface", "db0"});
  {
    MonitorProcess m(o);
    m.bring_up("ip", "ip-address", p);
    m.signal(SIGKILL);
    m.wait_exit();
  }
  const std::string show = "ip -n " + node_ + " addr show";
  EXPECT_NE(output(show).find("10.7.0.77"), std::string::npos);
  EXPECT_EQ(run_sweep(state.path(), node_), 0);
  EXPECT_EQ(output(show).find("10.7.0.77"), std::string::npos);
  EXPECT_EQ(output(show).find("db0"), std::string::npos);
}

TEST_F(Address, Ipv6Works) {
  MonitorProcess m(options());
  Parameters p = {{"Address", "fd07::77"}, {"PrefixLength", "64"}, {"Network", "c0"}};
  m.bring_up("ip", "ip-address", p);
  EXPECT_TRUE(has(node_, "fd07::77"));
  EXPECT_EQ(m.run(Order::OFFLINE, "ip").state(), State::OFFLINE);
  EXPECT_FALSE(has(node_, "fd07::77"));
}

}  // namespace
}  // namespace holdfast::monitor
