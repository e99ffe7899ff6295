#include "frontends/cli/setup/networks.h"

#include "base/text/plain_name.h"
#include "base/text/shell_word.h"
#include "netaddr/address.h"

namespace holdfast::setup {
namespace {

bool is_ipv4(const std::string& text) {
  return text.find(':') == std::string::npos;
}

Result<Addresses> extend_addresses(const Hosts& hosts, const Cluster& cluster) {
  Addresses addresses = cluster.nodes;
  for (const Host& host : hosts) {
    if (addresses.contains(host.name)) continue;
    for (const auto& [network, address] : cluster.nodes.begin()->second) {
      const ops::HostNetwork* own = network_towards(host, address);
      if (own == nullptr)
        return refusal(fmt::format("Cannot add {}: the host has no address in network '{}', the subnet of {}",
                                   host.name, network, address),
                       fmt::format("Configure an address. For a routed network, first run: holdfast node add "
                                   "{} --address NETWORK=ADDRESS",
                                   host.name));
      addresses[host.name].push_back({network, own->address});
    }
  }
  return addresses;
}

// Takes one subnet for each interface, and prefers IPv4. Each network gets the name of the interface.
std::vector<std::string> default_networks(std::vector<ops::CommonNetwork> common) {
  std::stable_partition(common.begin(), common.end(),
                        [](const auto& network) { return is_ipv4(network.subnet); });
  std::vector<std::string> networks;
  std::set<std::string> interfaces;
  for (const auto& network : common)
    if (const std::string& name = network.own.front()->interface; interfaces.insert(name).second)
      networks.push_back(name + "=" + network.subnet);
  return networks;
}

std::string firewall_rule(const std::string& firewall, const std::string& source) {
  if (firewall == "nft")
    return fmt::format("{} saddr {} meta l4proto {{ tcp, udp }} th dport {{ 7420, 7422 }} accept",
                       is_ipv4(source) ? "ip" : "ip6", source);
  if (firewall == "ufw")
    return fmt::format("ufw allow from {0} to any port 7420; ufw allow from {0} to any port 7422 proto tcp",
                       source);
  return fmt::format(
      "for p in tcp udp; do {} -I INPUT -s {} -p $p -m multiport --dports 7420,7422 -j ACCEPT; done",
      is_ipv4(source) ? "iptables" : "ip6tables", source);
}

}  // namespace

const ops::HostNetwork* network_towards(const Host& host, const std::string& address) {
  const auto other = netaddr::Address::parse(address);
  for (const auto& network : host.facts.networks) {
    const auto own = netaddr::Address::parse(network.address);
    if (own && other && own->same_subnet(*other, network.prefix)) return &network;
  }
  return nullptr;
}

Result<Addresses> choose_addresses(const Hosts& hosts, const Options& options) {
  if (const Cluster* cluster = running_cluster(hosts)) return extend_addresses(hosts, *cluster);
  const std::vector<ops::CheckedHost> checked(hosts.begin(), hosts.end());
  auto common = ops::shared_networks(checked);
  std::erase_if(common, [&](const auto& network) { return network.hosts < hosts.size(); });
  if (common.empty())
    return refusal("Cannot choose a network: the hosts share no subnet",
                   "Compare their addresses with: ip -br address");
  const auto defaults = default_networks(common);
  Addresses addresses;
  for (const auto& text : options.networks.empty() ? defaults : options.networks) {
    const auto parts = split(text, '=');
    const auto found =
        std::ranges::find(common, parts.size() == 2 ? parts[1] : "", &ops::CommonNetwork::subnet);
    if (found == common.end() || !is_plain_name(parts[0]))
      return refusal(fmt::format("Cannot use network '{}': expected a name and a subnet of all hosts", text),
                     "Choose from: --network " + join(defaults, " --network "));
    for (size_t i = 0; i < hosts.size(); ++i)
      addresses[hosts[i].name].push_back({parts[0], found->own[i]->address});
  }
  return addresses;
}

bool has_network(const Host& host, const Addresses& addresses, const std::string& option) {
  const auto parts = split(option.substr(0, option.find('/')), '=');
  const ops::HostNetwork* wanted = parts.size() == 2 ? network_towards(host, parts[1]) : nullptr;
  return wanted != nullptr && std::ranges::any_of(addresses.at(host.name), [&](const NetworkAddress& own) {
           return own.network == parts[0] && network_towards(host, own.address) == wanted;
         });
}

void plan_firewall(const Host& host, const Addresses& addresses, Plan* plan) {
  std::set<std::string> zones;
  for (const auto& [network, address] : addresses.at(host.name)) {
    const ops::HostNetwork* own = network_towards(host, address);
    if (own == nullptr) continue;
    if (host.closed_zones.contains(own->interface)) zones.insert(host.closed_zones.at(own->interface));
    for (const auto& firewall : host.other_firewalls)
      plan->notes.push_back(fmt::format(
          "{} has a firewall ({}). {}Allow the input from network '{}' with: {}", host.name, firewall,
          firewall == "ufw" ? "" : "Save the following rule, or the next boot loses it. ", network,
          firewall_rule(firewall, fmt::format("{}/{}", address, own->prefix))));
  }
  // The administrator of a working cluster may have limited the ports to some sources.
  if (host.cluster && host.cluster->nodes.size() > 1) {
    if (!zones.empty() &&
        (addresses.size() > host.cluster->nodes.size() || !host.cluster->pending_nodes.empty()))
      plan->notes.push_back(
          fmt::format("{} lacks the firewalld service holdfast in zone {}. Allow it for the new nodes",
                      host.name, join(zones)));
    return;
  }
  // firewalld can use a newly installed service only after a reload, which would drop its runtime rules.
  for (const auto& zone : zones)
    plan->steps.push_back(
        {host.name, "open the cluster ports",
         fmt::format("{0} --permanent --add-service=holdfast &&\n{{ {0} --add-service=holdfast ||\n"
                     "  {0} --add-port=7420/tcp --add-port=7420/udp --add-port=7422/tcp; }}",
                     "firewall-cmd --zone=" + shell_word(zone))});
}

}  // namespace holdfast::setup
