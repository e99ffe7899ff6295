#include <algorithm>
#include <set>
#include <tuple>

#include "base/system/distribution.h"
#include "base/text/shell_word.h"
#include "check/cluster/check_node.h"

namespace holdfast::ops {
namespace {

// Heartbeats are sent every 100 ms, and a healthy network answers in less than 1 ms.
constexpr uint32_t round_trip_max_us = 50'000;
// A busy switch may drop one ping.
constexpr uint32_t lost_max = 1;

using Pair = std::tuple<std::string, std::string, std::string>;  // Two sorted node names and a network.

Pair pair_of(const std::string& a, const std::string& b, const std::string& network) {
  return {std::min(a, b), std::max(a, b), network};
}

// Returns the pairs without heartbeats. Their other link faults have the same cause.
std::set<Pair> validate_heartbeats(const std::vector<CheckedNode>& members, CheckReport* report) {
  std::set<Pair> deaf;
  for (const CheckedNode& node : members)
    for (const auto& network : node.status.networks())
      for (const CheckedNode& other : members) {
        const auto& heard = network.reachable_nodes();
        if (other.name == node.name || is_in(other.status.node_id(), heard)) continue;
        deaf.insert(pair_of(node.name, other.name, network.name()));
        report->add(node.name, "networks",
                    fmt::format("The node receives no heartbeats from {} on network '{}'", other.name,
                                network.name()),
                    fmt::format("Check the cable, the switch, and the firewall for UDP port 7420 at {}. Run "
                                "on both nodes: ip -br address; {}",
                                network.local_address(), distribution_value("show-firewall")));
      }
  return deaf;
}

void validate_link(const CheckedNode& node, const api::LinkSight& link, CheckReport* report) {
  const std::string there = fmt::format("{} on network '{}'", link.node(), link.network());
  const std::string interface = shell_word(link.interface());
  const auto add = [&](std::string text, std::string remedy) {
    report->add(node.name, "networks", std::move(text), std::move(remedy));
  };
  if (!link.tcp_error().empty())
    add(fmt::format("Cannot open a TCP connection to {}: {}", there, link.tcp_error()),
        fmt::format("Allow TCP port 7420 in both directions. Run on {}: {}", link.node(),
                    distribution_value("open-firewall")));
  // If pings are filtered, the remaining checks are impossible.
  if (link.answers() == 0) return;
  if (link.pings() - link.answers() > lost_max)
    add(fmt::format("{} of {} pings to {} were lost", link.pings() - link.answers(), link.pings(), there),
        fmt::format("Check the cable, switch and network card: ip -s link show {}; ethtool -S {}", interface,
                    interface));
  if (link.round_trip_us() > round_trip_max_us)
    add(fmt::format("A round trip to {} takes {} ms", there, link.round_trip_us() / 1000),
        fmt::format("Use a network with a latency of a few milliseconds. Find the delay with: tracepath {}",
                    link.node()));
}

void validate_packet_size(const CheckedNode& node, const api::LinkSight& link, CheckReport* report) {
  if (link.answers() == 0 || link.path_mtu() == 0 || link.path_mtu() >= link.mtu()) return;
  report->add(
      node.name, "networks",
      fmt::format(
          "Packets of more than {} bytes do not reach {} on network '{}', although the MTU of {} is {}",
          link.path_mtu(), link.node(), link.network(), link.interface(), link.mtu()),
      fmt::format("Use one MTU on all nodes and switches. Until then, run: ip link set dev {} mtu {}",
                  shell_word(link.interface()), link.path_mtu()));
}

}  // namespace

void validate_networks(const std::vector<CheckedNode>& nodes, CheckReport* report) {
  std::vector<CheckedNode> members;
  std::set<std::string> names;
  for (const CheckedNode& node : nodes) {
    if (!node.takes_part()) continue;
    members.push_back(node);
    names.insert(node.name);
    report->looked(node.name, "networks");
  }
  const std::set<Pair> deaf = validate_heartbeats(members, report);
  for (const CheckedNode& node : members)
    for (const auto& link : node.node_preflight.links())
      if (names.contains(link.node()) && !deaf.contains(pair_of(node.name, link.node(), link.network())))
        validate_link(node, link, report);
  // Include the nodes outside the cluster, because the loss of large packets keeps a node from joining.
  for (const CheckedNode& node : nodes)
    for (const auto& link : node.node_preflight.links()) validate_packet_size(node, link, report);
}

}  // namespace holdfast::ops
