#include "service/host/probe_plan.h"
#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include "check/node/reachability.h"
#include "model/properties/fields.h"
#include "model/state/facts.h"
#include "netaddr/netlink.h"

namespace holdfast {
namespace {

class LocalNetwork {
 public:
  explicit LocalNetwork(const core::Tree& tree)
      : own_(netaddr::list_addresses().value_or(std::vector<netaddr::InterfaceAddress>{})) {
    for (const auto& name :
         core::failover::resources_with(tree, core::resource::Type, core::ip_address::type_name))
      if (const auto address =
              netaddr::Address::parse(tree.get(core::parameters_path(name), core::ip_address::Address)))
        virtual_.insert(*address);
    std::erase_if(own_, [this](const auto& item) { return virtual_.contains(item.address); });
  }

  // An answer from this machine proves nothing, and a virtual IP moves with its group.
  bool can_probe(const netaddr::Address& host) const {
    return !virtual_.contains(host) &&
           std::ranges::count(own_, host, &netaddr::InterfaceAddress::address) == 0;
  }

  // Prefers the gateway of `family`.
  void add_gateway(const netaddr::Interface& interface, int family, PlannedProbe* probe) const {
    for (const bool same_family : {true, false})
      for (const auto& source : own_) {
        if (source.interface != interface.index || (source.address.family == family) != same_family) continue;
        const auto gateway = netaddr::default_gateway(source);
        if (!gateway || !can_probe(*gateway)) continue;
        probe->targets = {*gateway};
        probe->source = address_near(*gateway, source);
        probe->result.gateway = gateway->to_string();
        return;
      }
  }

  void add_cluster_networks(const netaddr::Interface& interface, const NodeConfig& config,
                            PlannedProbe* probe) const {
    for (const auto& network : config.networks)
      if (const auto address = netaddr::Address::parse(network.address);
          address && std::ranges::any_of(own_, [&](const auto& item) {
            return item.address == *address && item.interface == interface.index;
          }))
        probe->result.networks.push_back(network.name);
  }

 private:
  // Routers ignore ARP requests from another subnet.
  netaddr::Address address_near(const netaddr::Address& gateway,
                                const netaddr::InterfaceAddress& fallback) const {
    const auto near = std::ranges::find_if(own_, [&](const auto& item) {
      return item.interface == fallback.interface && item.address.same_subnet(gateway, item.prefix);
    });
    return near == own_.end() ? fallback.address : near->address;
  }

  std::vector<netaddr::InterfaceAddress> own_;  // without virtual IPs
  std::set<netaddr::Address> virtual_;
};

PlannedProbe plan_probe(const LocalNetwork& local, const NodeConfig& config, const core::AddressCheck& check,
                        const std::string& interface, int family) {
  PlannedProbe probe{.interface = interface, .needs_carrier = check.needs_carrier};
  probe.result.hosts = check.hosts;
  for (const auto& text : check.hosts)
    if (const auto host = netaddr::Address::parse(text); host && local.can_probe(*host))
      probe.targets.push_back(*host);
  if (!check.hosts.empty() || interface.empty()) return probe;
  if (const auto found = netaddr::find_interface(interface)) {
    if (found->resolves) local.add_gateway(*found, family, &probe);
    local.add_cluster_networks(*found, config, &probe);
  }
  return probe;
}

}  // namespace

ProbePlan plan_probes(const core::Tree& tree, const NodeConfig& config) {
  auto [addresses, programs] = core::connectivity_checks(tree, config.node);
  ProbePlan plan{{}, std::move(programs)};
  if (addresses.empty()) return plan;
  std::vector<std::string> resources;
  resources.reserve(addresses.size());
  for (const auto& check : addresses) resources.push_back(check.resource);
  const auto interfaces = interfaces_of(tree, resources);
  const LocalNetwork local(tree);
  std::map<std::tuple<std::string, int, bool, std::vector<std::string>>, size_t> planned;
  for (size_t i = 0; i < addresses.size(); ++i) {
    const core::AddressCheck& check = addresses[i];
    const auto address =
        netaddr::Address::parse(tree.get(core::parameters_path(check.resource), core::ip_address::Address));
    if (!address) continue;
    const auto [entry, is_new] = planned.try_emplace(
        {interfaces[i], address->family, check.needs_carrier, check.hosts}, plan.probes.size());
    if (is_new) plan.probes.push_back(plan_probe(local, config, check, interfaces[i], address->family));
    auto& groups = plan.probes[entry->second].result.groups;
    if (groups.empty() || groups.back() != check.group) groups.push_back(check.group);
  }
  return plan;
}

}  // namespace holdfast
