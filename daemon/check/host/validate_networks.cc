#include <algorithm>
#include <map>
#include <set>

#include "base/system/distribution.h"
#include "base/text/shell_word.h"
#include "check/host/check_host.h"
#include "check/report/most_frequent.h"
#include "netaddr/address.h"

namespace holdfast::ops {
namespace {

std::string subnet_of(const HostNetwork& network) {
  auto address = netaddr::Address::parse(network.address);
  if (!address || network.prefix > address->prefix_max()) return {};
  for (size_t bit = network.prefix; bit < address->prefix_max(); ++bit)
    address->bytes[bit / 8] &= static_cast<uint8_t>(~(0x80 >> bit % 8));
  return address->to_string() + "/" + std::to_string(network.prefix);
}

bool is_the_same_everywhere(const CommonNetwork& network) {
  std::set<std::string> addresses;
  for (const HostNetwork* own : network.own)
    if (own != nullptr) addresses.insert(own->address);
  return addresses.size() < network.hosts;
}

void validate_peers(const CheckedHost& host, CheckReport* report) {
  std::set<std::string> unresolved;
  for (const HostPeer& peer : host.facts.peers) {
    const std::string who = peer.name + " at " + peer.address;
    if (!peer.tcp_error.empty() || !peer.udp_error.empty())
      report->add(host.name, "networks",
                  fmt::format("Cannot reach port 7420 of {} by {}", who,
                              peer.tcp_error.empty()   ? "UDP"
                              : peer.udp_error.empty() ? "TCP"
                                                       : "TCP and UDP"),
                  fmt::format("Allow the port for TCP and UDP. Run on {}: {}", peer.name,
                              distribution_value("open-firewall")));
    if (!peer.resolves && unresolved.insert(peer.name).second)
      report->add(host.name, "networks", fmt::format("Cannot resolve the name {}", peer.name),
                  "Run on that node: echo " + shell_word(peer.address + " " + peer.name) + " >>/etc/hosts");
  }
}

void validate_sizes(const CommonNetwork& network, const std::vector<CheckedHost>& hosts,
                    CheckReport* report) {
  std::vector<uint32_t> sizes;
  for (const HostNetwork* own : network.own)
    if (own != nullptr) sizes.push_back(own->mtu);
  const uint32_t usual = most_frequent(sizes);
  for (size_t i = 0; i < hosts.size(); ++i)
    if (const HostNetwork* own = network.own[i]; own != nullptr && own->mtu != usual)
      report->add(
          hosts[i].name, "networks",
          fmt::format("The MTU of {} is {}, but the other machines in {} use {}", own->interface, own->mtu,
                      network.subnet, usual),
          fmt::format("Run on that machine: ip link set dev {} mtu {}", shell_word(own->interface), usual));
}

}  // namespace

std::vector<CommonNetwork> shared_networks(const std::vector<CheckedHost>& hosts) {
  std::map<std::string, CommonNetwork> found;
  for (size_t i = 0; i < hosts.size(); ++i)
    for (const HostNetwork& own : hosts[i].facts.networks) {
      const std::string subnet = subnet_of(own);
      if (subnet.empty()) continue;
      CommonNetwork& network = found[subnet];
      network.subnet = subnet;
      network.own.resize(hosts.size());
      if (network.own[i] != nullptr) continue;  // Use the first of several addresses.
      network.own[i] = &own;
      ++network.hosts;
    }
  std::vector<CommonNetwork> out;
  for (auto& [subnet, network] : found)
    if (network.hosts > 1 && !is_the_same_everywhere(network)) out.push_back(std::move(network));
  std::stable_sort(out.begin(), out.end(), [](const auto& a, const auto& b) { return a.hosts > b.hosts; });
  return out;
}

void validate_host_networks(const std::vector<CheckedHost>& hosts, CheckReport* report) {
  const auto answering = static_cast<size_t>(
      std::count_if(hosts.begin(), hosts.end(), [](const auto& host) { return host.trouble.empty(); }));
  if (answering < 2) return;
  const auto shared = shared_networks(hosts);
  std::string all;
  size_t common = 0;
  for (const CommonNetwork& network : shared) {
    validate_sizes(network, hosts, report);
    if (network.hosts < answering) continue;
    append_item(all, ", ", network.subnet);
    ++common;
  }
  for (size_t i = 0; i < hosts.size(); ++i) {
    if (!hosts[i].trouble.empty()) continue;
    report->looked(hosts[i].name, "networks");
    validate_peers(hosts[i], report);
    if (common > 0 || (!shared.empty() && shared.front().own[i] != nullptr)) continue;
    report->add(hosts[i].name, "networks",
                shared.empty() ? "The machine shares no network with any other machine"
                               : fmt::format("The machine has no address in {}, which most others use",
                                             shared.front().subnet),
                "Give the machine an address in a common network. List its addresses with: ip -br address");
  }
  if (common > 0) report->remarks.push_back(fmt::format("All machines are in {}", all));
  if (common == 1)
    report->remarks.push_back(
        "Add a second network with its own switch, so that the nodes stay in contact if the first network "
        "fails");
}

}  // namespace holdfast::ops
