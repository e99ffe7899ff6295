#include "netaddr/netlink.h"

#include <gtest/gtest.h>
#include <linux/if_packet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <set>
#include <thread>
#include <utility>

#include "base/assert.h"
#include "base/time/clock.h"
#include "netaddr/arp.h"
#include "netaddr/claims.h"
#include "netaddr/frame.h"
#include "netaddr/ping.h"
#include "netaddr/try_ports.h"

namespace holdfast::netaddr {
namespace {

Status put_address(const Interface& interface, const Address& address, unsigned prefix, uint32_t valid_s) {
  HOLDFAST_TRY(const auto renewal, Renewal::make(interface, address, prefix, valid_s, true));
  Descriptor socket;
  return renewal.send(socket);
}

TEST(Address, ParsesAndCompares) {
  EXPECT_FALSE(Address::parse("10.0.0"));
  EXPECT_FALSE(Address::parse(""));
  EXPECT_FALSE(Address::parse(std::string("10.1.2.3\0x", 10)));
  EXPECT_EQ(Address::parse("fe80::1")->to_string(), "fe80::1");
  auto a = *Address::parse("10.1.2.3");
  EXPECT_TRUE(a.same_subnet(*Address::parse("10.1.3.4"), 23));
  EXPECT_FALSE(a.same_subnet(*Address::parse("10.1.3.4"), 24));
  EXPECT_FALSE(a.same_subnet(*Address::parse("fe80::1"), 8));
  EXPECT_TRUE(a.same_subnet(*Address::parse("200.1.1.1"), 0));
}

TEST(Address, MasksBecomePrefixes) {
  EXPECT_EQ(*prefix_of_mask("255.255.255.0"), 24u);
  EXPECT_EQ(*prefix_of_mask("255.255.255.255"), 32u);
  EXPECT_EQ(*prefix_of_mask("0.0.0.0"), 0u);
  EXPECT_FALSE(prefix_of_mask("255.0.255.0"));
  EXPECT_FALSE(prefix_of_mask("24"));
  EXPECT_FALSE(prefix_of_mask(std::string("255.0.0.0\0x", 11)));
}

// Tests below run in a network namespace of their own, on a thread that never comes back to the first one.
class Netns : public ::testing::Test {
 protected:
  void SetUp() override {
    if (geteuid() != 0) GTEST_SKIP() << "needs root for a network namespace";
    ASSERT_EQ(unshare(CLONE_NEWNET), 0);
    ASSERT_EQ(system("ip link add va type veth peer name vb && ip link set va up && ip link set vb up &&"
                     " ip addr add 10.9.0.1/24 dev va"),
              0);
  }
};

bool has(const Address& address) {
  auto all = list_addresses();
  for (const auto& item : *all)
    if (item.address == address) return true;
  return false;
}

TEST_F(Netns, PutsFindsDeletes) {
  auto address = *Address::parse("10.9.0.77");
  auto interface = find_interface_of_subnet(address, 24);
  ASSERT_TRUE(interface) << interface.error().text();
  EXPECT_EQ(interface->name, "va");
  EXPECT_TRUE(interface->carrier);
  EXPECT_FALSE(find_interface_of_subnet(*Address::parse("10.8.0.1"), 24));
  EXPECT_EQ(find_interface("nosuch0").error().code, ErrorCode::not_found);
  ASSERT_TRUE(put_address(*interface, address, 24, 100));
  ASSERT_TRUE(put_address(*interface, address, 24, 50)) << "again renews";
  EXPECT_TRUE(has(address));
  EXPECT_TRUE(announce(*interface, address));
  ASSERT_TRUE(delete_address("va", address, 24));
  EXPECT_FALSE(has(address));
  EXPECT_TRUE(delete_address("va", address, 24)) << "absent is fine";
  EXPECT_TRUE(delete_address("nosuch0", address, 24));
}

TEST_F(Netns, ARenewalTellsItsOwnErrorAndNoOthers) {
  const Interface there = find_interface("va").value();
  Interface gone = there;
  gone.index = 4711;
  Descriptor socket;
  for (const char* text : {"10.9.0.77", "fd00::77"}) {
    const auto address = *Address::parse(text);
    const Status refused = Renewal::make(gone, address, 24, 100, true)->send(socket);
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().os_errno, ENODEV) << refused.error().text();
    const Renewal renewal = Renewal::make(there, address, 24, 100, true).value();
    for (int i = 0; i < 2; ++i) {
      ASSERT_TRUE(renewal.send(socket));
      EXPECT_TRUE(has(address));
      ASSERT_TRUE(delete_address("va", address, 24));
    }
  }
}

TEST_F(Netns, ManyAddressesShareFewSocketsAndEachHearsItsOwnClaims) {
  const Interface here = find_interface("va").value(), there = find_interface("vb").value();
  const auto address = [](size_t n) { return *Address::parse("192.168.200." + std::to_string(n + 1)); };
  std::vector<size_t> heard;
  std::vector<std::unique_ptr<Claims>> all;
  std::set<int> sockets;
  for (size_t n = 0; n < 200; ++n) {
    all.push_back(Claims::open(here, address(n), [&heard, n] { heard.push_back(n); }).value());
    sockets.insert(all.back()->fd());
  }
  EXPECT_EQ(sockets.size(), 4u);
  all[1].reset();
  Interface stranger = here;  // what it sends arrives on the other interface
  stranger.mac[5] ^= 1;
  for (const size_t n : {0u, 63u, 64u, 199u}) {
    ASSERT_TRUE(announce(there, address(1)));
    ASSERT_TRUE(announce(stranger, address(2)));
    ASSERT_TRUE(announce(there, address(n)));
    pollfd socket{all[n]->fd(), POLLIN, 0};
    ASSERT_EQ(poll(&socket, 1, 10000), 1);
    all[n / 64 * 64]->receive();
    EXPECT_EQ(std::exchange(heard, {}), std::vector{n});
    EXPECT_TRUE(all[n]->next());
    EXPECT_FALSE(all[n]->next());
  }
}

TEST(PrefixAround, FollowsTheMachinesOwnAddress) {
  const auto at = [](const char* text, unsigned prefix, int interface, uint32_t valid_s) {
    return InterfaceAddress{*Address::parse(text), prefix, interface, valid_s};
  };
  const std::vector<InterfaceAddress> own = {
      at("10.20.0.11", 16, 1, UINT32_MAX), at("10.20.5.60", 24, 1, 2), at("10.20.5.9", 28, 2, UINT32_MAX),
      at("10.20.5.50", 32, 3, UINT32_MAX), at("fd00:1::1", 48, 1, UINT32_MAX)};
  EXPECT_EQ(prefix_around(*Address::parse("10.20.5.50"), own, 1), 16u);
  EXPECT_EQ(prefix_around(*Address::parse("10.20.5.50"), own), 16u);
  EXPECT_EQ(prefix_around(*Address::parse("10.20.5.10"), own), 28u);
  EXPECT_EQ(prefix_around(*Address::parse("10.20.5.50"), own, 2), 24u) << "that network does not have it";
  EXPECT_EQ(prefix_around(*Address::parse("192.0.2.1"), own), 24u);
  EXPECT_EQ(prefix_around(*Address::parse("fd00:1::7"), own), 48u);
  EXPECT_EQ(prefix_around(*Address::parse("fd00:2::7"), own), 64u);
}

TEST_F(Netns, Ipv6IsUsableAtOnce) {
  auto address = *Address::parse("fd00::77");
  auto interface = *find_interface("va");
  ASSERT_TRUE(put_address(interface, address, 64, 100));
  EXPECT_TRUE(has(address));
  auto announced = announce(interface, address);
  EXPECT_TRUE(announced) << announced.error().text();
  EXPECT_TRUE(delete_address("va", address, 64));
}

TEST_F(Netns, TheKernelExpiresAnAddress) {
  auto address = *Address::parse("10.9.0.78");
  auto interface = *find_interface("va");
  Instant begin = uptime_now();
  ASSERT_TRUE(put_address(interface, address, 24, 1));
  while (has(address)) {
    ASSERT_LT((uptime_now() - begin).ms(), 3000);
    usleep(20000);
  }
  EXPECT_GE((uptime_now() - begin).ms(), 900);
}

TEST_F(Netns, ProbeFindsTheOwner) {
  auto va = *find_interface("va"), vb = *find_interface("vb");
  // Without an owner, the probe gets no answer.
  auto address = *Address::parse("10.9.0.200");
  auto free = arp_probe(vb, address, {3, Duration::milliseconds(20)});
  ASSERT_TRUE(free) << free.error().text();
  EXPECT_FALSE(free->has_value());
  // With one: `va` answers a probe that arrives over the cable.
  ASSERT_TRUE(put_address(va, address, 24, 100));
  auto owned = arp_probe(vb, address, {3, Duration::milliseconds(50)});
  ASSERT_TRUE(owned);
  EXPECT_TRUE(owned->has_value());
}

// A machine of its own behind `vb`, which echoes to its parent's pipe what a UDP socket there receives.
class Station {
 public:
  explicit Station(const std::string& address) {
    EXPECT_EQ(pipe(to_us_), 0);
    child_ = fork();
    if (child_ == 0) serve(*Address::parse(address));
    EXPECT_EQ(hear(), "born");
    const std::string move = "ip link set vb netns " + std::to_string(child_);
    EXPECT_EQ(system(move.c_str()), 0);
    EXPECT_EQ(hear(), "listens");
  }
  ~Station() {
    kill(child_, SIGKILL);
    waitpid(child_, nullptr, 0);
    for (int fd : to_us_) close(fd);
  }
  std::string hear() {
    pollfd p{to_us_[0], POLLIN, 0};
    char text[64];
    const ssize_t size = poll(&p, 1, 10000) == 1 ? read(to_us_[0], text, sizeof text) : 0;
    return {text, static_cast<size_t>(std::max<ssize_t>(size, 0))};
  }

 private:
  void say(const std::string& text) { HOLDFAST_ASSERT(write(to_us_[1], text.data(), text.size()) > 0); }
  [[noreturn]] void serve(const Address& address) {
    HOLDFAST_ASSERT(unshare(CLONE_NEWNET) == 0);
    say("born");
    while (!find_interface("vb")) usleep(1000);
    const std::string up = "ip link set vb up && ip addr add " + address.to_string() +
                           (address.family == AF_INET ? "/24 dev vb" : "/64 dev vb nodad");
    HOLDFAST_ASSERT(system(up.c_str()) == 0);
    const int fd = socket(AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    sockaddr_in6 any{};
    any.sin6_family = AF_INET6;
    any.sin6_port = htons(4711);
    HOLDFAST_ASSERT(bind(fd, reinterpret_cast<sockaddr*>(&any), sizeof any) == 0);
    say("listens");
    char text[64];
    while (true) say({text, static_cast<size_t>(recv(fd, text, sizeof text, 0))});
  }

  int to_us_[2] = {};
  pid_t child_ = 0;
};

// Another kernel takes the frame for what a socket would have sent: addresses, lengths and checksums are
// right.
void sends_a_frame(const std::string& ours, const std::string& theirs) {
  Station station(theirs);
  const Address from = *Address::parse(ours), to = *Address::parse(theirs);
  auto hop = next_hop(to);
  const Instant begin = uptime_now();
  while (!hop) {  // nobody has asked for its MAC address yet
    ASSERT_LT((uptime_now() - begin).ms(), 10000) << hop.error().text();
    EXPECT_EQ(hop.error().code, ErrorCode::not_found);
    const std::string ask = "echo > /dev/udp/" + theirs + "/9";
    (void)!system(("bash -c '" + ask + "' 2>/dev/null").c_str());
    usleep(10'000);
    hop = next_hop(to);
  }
  EXPECT_EQ(hop->interface.name, "va");
  const int raw = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);
  sockaddr_ll out{};
  out.sll_family = AF_PACKET;
  out.sll_ifindex = hop->interface.index;
  for (const std::string text : {"odd", "even"}) {
    auto frame = udp_frame(*hop, {from, 4710}, {to, 4711}, text);
    ASSERT_TRUE(frame) << frame.error().text();
    ASSERT_EQ(sendto(raw, frame->data(), frame->size(), 0, reinterpret_cast<sockaddr*>(&out), sizeof out),
              static_cast<ssize_t>(frame->size()));
    EXPECT_EQ(station.hear(), text);
  }
  close(raw);
  EXPECT_FALSE(udp_frame(*hop, {from, 1}, {to, 2}, std::string(1500, 'x')))
      << "longer than an Ethernet frame";
}

TEST_F(Netns, FramesOfIpv4) {
  sends_a_frame("10.9.0.1", "10.9.0.2");
}

TEST_F(Netns, FramesOfIpv6) {
  ASSERT_EQ(system("ip addr add fd00::1/64 dev va nodad"), 0);
  sends_a_frame("fd00::1", "fd00::2");
}

TEST_F(Netns, WatcherSeesCarrierLoss) {
  auto watcher = Watcher::open();
  ASSERT_TRUE(watcher);
  std::thread([] { ASSERT_EQ(system("ip link set vb down"), 0); }).join();
  while (find_interface("va")->carrier) usleep(1000);
  (*watcher)->drain();
}

// One that answers, by a link that passes smaller packets than ours sends, and one that is not there.
void tells_the_way(const std::string& ours, const std::string& theirs, const std::string& nobody) {
  ASSERT_EQ(system("ip link set vb mtu 1400"), 0);
  Station station(theirs);
  // The kernel can take a second to activate a new link.
  ASSERT_EQ(system(("ping -q -c 1 -i 0.2 -w 20 " + theirs + " >/dev/null").c_str()), 0);
  const Address from = *Address::parse(ours), to = *Address::parse(theirs), none = *Address::parse(nobody);
  const auto pings = ping(from, find_interface("va")->mtu, {to, none});
  ASSERT_TRUE(pings) << pings.error().text();
  EXPECT_EQ((*pings)[0].answered, (*pings)[0].sent);
  EXPECT_GT((*pings)[0].round_trip.ns, 0);
  EXPECT_EQ((*pings)[0].packet_max, 1400u);
  EXPECT_EQ((*pings)[1].answered + (*pings)[1].packet_max, 0u);
  const auto ports = try_ports(from, {{to, 4712}, {none, 4712}}, Duration::milliseconds(300));
  EXPECT_EQ(ports[0].error().os_errno, ECONNREFUSED) << "nobody listens there";
  EXPECT_FALSE(ports[1]);
}

TEST_F(Netns, PingsTellTheWay) {
  tells_the_way("10.9.0.1", "10.9.0.2", "10.9.0.3");
}

TEST_F(Netns, PingsTellTheWayByIpv6) {
  ASSERT_EQ(system("ip addr add fd00::1/64 dev va nodad"), 0);
  tells_the_way("fd00::1", "fd00::2", "fd00::3");
}

}  // namespace
}  // namespace holdfast::netaddr
