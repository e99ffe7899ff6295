// Chooses the cluster networks, and opens the firewall for them.
#pragma once

#include "frontends/cli/setup/plan.h"

namespace holdfast::setup {

using Addresses = std::map<std::string, std::vector<NetworkAddress>>;  // by host

// Returns the host's own address in the subnet of `address`, or null.
const ops::HostNetwork* network_towards(const Host& host, const std::string& address);
// The result has an entry for every host. A running cluster keeps its networks.
Result<Addresses> choose_addresses(const Hosts& hosts, const Options& options);
// True if the host has an address in the network that the option NAME=SUBNET describes.
bool has_network(const Host& host, const Addresses& addresses, const std::string& option);
void plan_firewall(const Host& host, const Addresses& addresses, Plan* plan);

}  // namespace holdfast::setup
