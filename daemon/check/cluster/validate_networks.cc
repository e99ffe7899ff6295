#include <algorithm>
#include <set>
#include <tuple>

#include "base/text/shell_word.h"
#include "check/cluster/check_node.h"

namespace holdfast::ops {
namespace {

// Heartbeats come every 100 ms, and 10 in a row may be missing; a network among nodes answers in less than 1.
constexpr uint32_t round_trip_max_us = 50'000;
// One of them may meet a switch that is busy.
constexpr uint32_t lost_max = 1;

using Pair = std::tuple<std::string, std::string, std::string>;  // two nodes in order, and a network

Pair pair_of(const std::string& a, const std::string& b, const std::string& network) {
  return {std::min(a, b), std::max(a, b), network};
}

// Pairs of which one does not hear the other: whatever else is wrong between them has the same reason.
std::set<Pair> judge_heartbeats(const std::vector<CheckedNode>& members, CheckReport* report) {
  std::set<Pair> deaf;
  for (const CheckedNode& node : members)
    for (const auto& network : node.status.networks())
      for (const CheckedNode& other : members) {
        const auto& heard = network.reachable_nodes();
        if (other.name == node.name || is_in(other.status.node_id(), heard)) continue;
        deaf.insert(pair_of(node.name, other.name, network.name()));
        report->add(
            node.name, "networks",
            fmt::format("it hears nothing of {} on network '{}'", other.name, network.name()),
            "UDP port 7420 between " + network.local_address() +
                " and that node: cable, switch or packet filter; on both: ip -br address; nft list ruleset");
      }
  return deaf;
}

void judge_link(const CheckedNode& node, const api::LinkSight& link, CheckReport* report) {
  const std::string there = fmt::format("{} on network '{}'", link.node(), link.network());
  const std::string interface = shell_word(link.interface());
  const auto add = [&](std::string text, std::string remedy) {
    report->add(node.name, "networks", std::move(text), std::move(remedy));
  };
  if (!link.tcp_error().empty())
    add(fmt::format("it gets no TCP connection to {}: {}", there, link.tcp_error()),
        "let TCP port 7420 pass as well as UDP, in both directions: nft list ruleset on " + link.node());
  // Where pings are filtered, nothing is known of the rest.
  if (link.answers() == 0) return;
  if (link.pings() - link.answers() > lost_max)
    add(fmt::format("{} of {} pings to {} were lost", link.pings() - link.answers(), link.pings(), there),
        fmt::format("cable, switch or network card: ip -s link show {}; ethtool -S {}", interface,
                    interface));
  if (link.round_trip_us() > round_trip_max_us)
    add(fmt::format("an answer of {} takes {} ms", there, link.round_trip_us() / 1000),
        "heartbeats want a network that answers in a few: tracepath " + link.node());
  if (link.path_mtu() != 0 && link.path_mtu() < link.mtu())
    add(fmt::format("packets of more than {} bytes do not get to {} and back, though {} sends {}",
                    link.path_mtu(), there, link.interface(), link.mtu()),
        fmt::format("give all of them one size, switches too; until then: ip link set dev {} mtu {}",
                    interface, link.path_mtu()));
}

}  // namespace

void judge_networks(const std::vector<CheckedNode>& nodes, CheckReport* report) {
  std::vector<CheckedNode> members;
  std::set<std::string> names;
  for (const CheckedNode& node : nodes) {
    if (!node.takes_part()) continue;
    members.push_back(node);
    names.insert(node.name);
    report->looked(node.name, "networks");
  }
  const std::set<Pair> deaf = judge_heartbeats(members, report);
  for (const CheckedNode& node : members)
    for (const auto& link : node.foresight.links())
      if (names.contains(link.node()) && !deaf.contains(pair_of(node.name, link.node(), link.network())))
        judge_link(node, link, report);
}

}  // namespace holdfast::ops
