// Measures the bare CPU cost of an idle node's traffic, without encryption, decoding or decisions.
//
// Usage: idle_floor NODE SECONDS [LUN_URL ADDRESSES [apart]]
//
// It runs one of three nodes, and prints the percentage of a core. With `apart`, the LUN, the addresses, the
// monitor loop and each resource have their own threads, as in a real node.
#include <arpa/inet.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <functional>
#include <future>
#include <vector>

#include "base/time/clock.h"
#include "base/time/lifetimes.h"
#include "iscsi/scsi/lun.h"
#include "model/properties/bounds.h"
#include "model/properties/fields.h"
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

// The work of the node that owns the quorum and the groups.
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

  Status renew() {
    for (const auto& address : addresses) RETURN_IF_ERROR(address.send(kernel));
    return {};
  }

  Status write_disk_heartbeat() const {
    static const std::array<char, 4096> disk_heartbeat{};
    RETURN_IF_ERROR(lun->write(0, disk_heartbeat.data(), disk_heartbeat.size(), limit));
    return lun->read_reservation(limit).transform([](const auto&) {});
  }
};

struct Duty {
  Duration period;
  std::function<Status()> work;
};
using Duties = std::vector<Duty>;  // The duties of one thread. The first period divides the others.

// All threads of all nodes wake together, which is cheapest.
Status serve(const Duties& duties, Instant until) {
  const Duration step = duties.front().period;
  for (Duration passed; uptime_now() < until; passed = passed + step) {
    sleep_for(step - Duration{uptime_now().ns % step.ns});
    for (const Duty& duty : duties)
      if (passed.ns % duty.period.ns == 0) RETURN_IF_ERROR(duty.work());
  }
  return {};
}

void add_duties(Owner& owner, bool apart, std::vector<Duties>& threads) {
  for (const Duty& duty :
       Duties{{address_refresh_max, [&] { return owner.renew(); }},
              {core::disk_heartbeat_interval, [&] { return owner.write_disk_heartbeat(); }}})
    (apart ? threads.emplace_back() : threads.front()).push_back(duty);
  if (!apart) return;
  const auto nothing = [] { return Status(); };
  const auto check = Duration::milliseconds(core::resource::LooksAlivePollInterval.fallback);
  threads.push_back({{core::disk_heartbeat_interval, nothing}});  // A grant follows each disk heartbeat.
  threads.insert(threads.end(), owner.addresses.size() * 2, {{check, nothing}});
}

Status measure(const std::vector<std::string>& words) {
  std::array<Network, networks> all;
  std::vector<Duties> threads(1);
  for (int i = 0; i < networks; ++i) {
    RETURN_IF_ERROR(all[i].open(i + 1, std::stoi(words[0])));
    threads.front().push_back({core::Timing().heartbeat_interval, [&all, i] { return all[i].beat(); }});
  }
  Owner owner;
  if (words.size() > 2) {
    RETURN_IF_ERROR(owner.open(words[2], std::stoi(words[3])));
    add_duties(owner, words.back() == "apart", threads);
  }
  // The margin excludes set-up and teardown.
  const int seconds = std::stoi(words[1]), margin = 1;
  const Instant until = uptime_now() + Duration::seconds(margin + seconds + margin);
  std::vector<std::future<Status>> served;
  for (const Duties& duties : threads) served.push_back(std::async(std::launch::async, serve, duties, until));
  sleep_for(Duration::seconds(margin));
  const clock_t before = clock();
  sleep_for(Duration::seconds(seconds));
  printf("%.2f\n", 100.0 * static_cast<double>(clock() - before) / CLOCKS_PER_SEC / seconds);
  for (auto& one : served) RETURN_IF_ERROR(one.get());
  return {};
}

}  // namespace
}  // namespace holdfast

int main(int argc, char** argv) {
  if (argc != 3 && argc != 5 && argc != 6) return 2;
  const auto done = holdfast::measure({argv + 1, argv + argc});
  if (!done) fprintf(stderr, "idle_floor: %s\n", done.error().text().c_str());
  return done ? EXIT_SUCCESS : EXIT_FAILURE;
}
