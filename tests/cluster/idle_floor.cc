// What this machine charges for the traffic of an idle node at stock settings, without any of Holdfast's own
// work: one thread, one wake-up a heartbeat, nothing sealed, decoded, decided or checked.
//   idle_floor NODE SECONDS [LUN_URL ADDRESSES]   one of the benchmark's three nodes; prints % of a core
#include <arpa/inet.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <vector>

#include "base/clock.h"
#include "base/lifetimes.h"
#include "core/properties/bounds.h"
#include "iscsi/lun.h"
#include "netaddr/netlink.h"

namespace holdfast {
namespace {

constexpr int nodes = 3, networks = 2;
constexpr uint16_t port = 7420;
constexpr size_t heartbeat_bytes = 165;
constexpr Duration limit = Duration::seconds(5);

// As hfcluster.py numbers them.
sockaddr_in address_of(int network, int node) {
  const std::string text = "10.99." + std::to_string(network) + "." + std::to_string(node);
  return {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {inet_addr(text.c_str())}};
}

struct Network {
  Descriptor socket{::socket(AF_INET, SOCK_DGRAM, 0)};
  std::vector<sockaddr_in> peers;

  Status open(int number, int self) {
    for (int node = 1; node <= nodes; ++node)
      if (node != self) peers.push_back(address_of(number, node));
    const sockaddr_in own = address_of(number, self);
    if (bind(socket.get(), reinterpret_cast<const sockaddr*>(&own), sizeof own) == 0) return {};
    return fail(ErrorCode::io, "cannot open the port of heartbeats", errno);
  }

  Status beat() const {
    std::array<char, heartbeat_bytes> bytes{};
    while (recv(socket.get(), bytes.data(), bytes.size(), MSG_DONTWAIT) > 0) continue;
    for (const sockaddr_in& peer : peers)
      if (sendto(socket.get(), bytes.data(), bytes.size(), 0, reinterpret_cast<const sockaddr*>(&peer),
                 sizeof peer) < 0)
        return fail(ErrorCode::io, "cannot send a heartbeat", errno);
    return {};
  }
};

// What the node does that has the quorum and the groups.
struct Owner {
  std::unique_ptr<scsi::Lun> lun;
  std::vector<netaddr::Renewal> addresses;
  Descriptor kernel;

  Status open(const std::string& url, int count) {
    HOLDFAST_TRY(auto attachment, scsi::Attachment::parse(url));
    attachment.initiator_name = "iqn.2026-11.org.holdfast.test:floor";
    lun = scsi::make_lun(attachment);
    HOLDFAST_TRY(const auto interface, netaddr::find_interface("a"));
    for (int i = 1; i <= count; ++i) {
      HOLDFAST_TRY(const auto address, netaddr::Address::parse("10.98.0." + std::to_string(i)));
      HOLDFAST_TRY(auto renewal, netaddr::Renewal::make(interface, address, 16,
                                                        address_lifetime_default.ms() / 1000, true));
      addresses.push_back(std::move(renewal));
    }
    return lun->open(limit);
  }

  Status work(Duration passed) {
    if (passed.ns % address_refresh_max.ns == 0)
      for (const auto& address : addresses) HOLDFAST_CHECK(address.send(kernel));
    if (passed.ns % core::beacon_interval.ns != 0) return {};
    static const std::array<char, 4096> beacon{};
    HOLDFAST_CHECK(lun->write(0, beacon.data(), beacon.size(), limit));
    return lun->read_reservation(limit).map([](const auto&) {});
  }
};

Status measure(const std::vector<std::string>& words) {
  std::array<Network, networks> all;
  for (int i = 0; i < networks; ++i) HOLDFAST_CHECK(all[i].open(i + 1, std::stoi(words[0])));
  Owner owner;
  if (words.size() > 2) {
    HOLDFAST_CHECK(owner.open(words[2], std::stoi(words[3])));
    HOLDFAST_CHECK(owner.work({}));  // to add an address costs more than to renew it
  }
  const int seconds = std::stoi(words[1]);
  const Duration interval = core::Timing().heartbeat_interval;
  const clock_t before = clock();
  for (Duration passed; passed < Duration::seconds(seconds); passed = passed + interval) {
    sleep_for(interval - Duration{boottime_now().ns % interval.ns});  // in step, as the nodes are
    for (const Network& network : all) HOLDFAST_CHECK(network.beat());
    if (owner.lun) HOLDFAST_CHECK(owner.work(passed));
  }
  printf("%.2f\n", 100.0 * static_cast<double>(clock() - before) / CLOCKS_PER_SEC / seconds);
  return {};
}

}  // namespace
}  // namespace holdfast

int main(int argc, char** argv) {
  if (argc != 3 && argc != 5) return 2;
  const auto done = holdfast::measure({argv + 1, argv + argc});
  if (!done) fprintf(stderr, "idle_floor: %s\n", done.error().text().c_str());
  return done ? EXIT_SUCCESS : EXIT_FAILURE;
}
