#include "check/node/reachability.h"

#include <net/if.h>
#include <sys/socket.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>

#include "base/disk_identity.h"
#include "base/io/read_file.h"
#include "base/text/shell_word.h"
#include "iscsi/block/disk.h"
#include "model/properties/fields.h"
#include "model/state/disks.h"
#include "model/state/facts.h"
#include "model/state/group_state.h"
#include "netaddr/arp.h"
#include "netaddr/netlink.h"

namespace holdfast {
namespace {

// Asks the kernel once for all resources, and only if there is one that needs it.
class Reach {
 public:
  // Of one that nobody knows, and of a LUN that the service has no connection to, its resource would tell.
  bool disk(const std::string& identity) {
    if (identity.empty() || is_lun_url(identity)) return true;
    if (!disks_) disks_ = disk::usable_disks();
    return std::any_of(disks_->begin(), disks_->end(),
                       [&](const auto& usable) { return same_disk(usable, identity); });
  }

  // The interface that an ip-address names, or else the one that has its subnet; empty: none.
  std::string network_of(const netaddr::Address& address, const core::Tree::Key& parameters) {
    if (auto named = parameters.get(core::ip_address::Network); !named.empty()) return named;
    uint64_t prefix = parameters.get(core::ip_address::PrefixLength);
    if (prefix == 0) prefix = netaddr::prefix_around(address, own_addresses());
    if (auto masked = netaddr::prefix_of_mask(parameters.get(core::ip_address::SubnetMask));
        masked && address.family == AF_INET)
      prefix = *masked;
    return interface_of_subnet(address, static_cast<unsigned>(prefix));
  }

  // What keeps an ip-address away; empty: nothing.
  std::string no_address(const core::Tree::Key& parameters) {
    const std::string text = parameters.get(core::ip_address::Address);
    auto address = netaddr::Address::parse(text);
    if (!address) return {};  // its resource says what is wrong with it
    const std::string network = network_of(*address, parameters);
    if (network.empty())
      return fmt::format(
          "the node has no interface in the network of {} (Set the property Network, or run: ip address add "
          "ADDRESS/PREFIX dev INTERFACE)",
          text);
    if (!interface(network))
      return fmt::format(
          "network interface {} is missing, down or without carrier (Check the cable and switch, and run: ip "
          "link set dev {} up)",
          network, shell_word(network));
    if (address->family == AF_INET6 &&
        read_file("/proc/sys/net/ipv6/conf/" + network + "/disable_ipv6").value_or("") != "0\n")
      return fmt::format("IPv6 is disabled on network interface {} (Run: sysctl {})", network,
                         shell_word("net/ipv6/conf/" + network + "/disable_ipv6=0"));
    return {};
  }

 private:
  const std::vector<netaddr::InterfaceAddress>& own_addresses() {
    if (!addresses_)
      addresses_ = netaddr::list_addresses().value_or(std::vector<netaddr::InterfaceAddress>{});
    return *addresses_;
  }

  std::string interface_of_subnet(const netaddr::Address& address, unsigned prefix) {
    const auto* item = netaddr::address_in_subnet(address, prefix, own_addresses());
    char name[IF_NAMESIZE];
    return item != nullptr && if_indextoname(static_cast<unsigned>(item->interface), name) != nullptr ? name
                                                                                                      : "";
  }

  bool interface(const std::string& name) {
    auto [known, fresh] = interfaces_.emplace(name, false);
    if (fresh) {
      auto found = netaddr::find_interface(name);
      known->second = found && found->up && found->carrier;
    }
    return known->second;
  }

  std::optional<std::set<std::string>> disks_;
  std::optional<std::vector<netaddr::InterfaceAddress>> addresses_;
  std::map<std::string, bool> interfaces_;
};

}  // namespace

std::vector<core::ReadinessProblem> out_of_reach(const core::Tree& tree, const std::string& group) {
  Reach reach;
  std::vector<core::ReadinessProblem> out;
  for (const auto& name : group.empty() ? tree.children("resources") : tree.resources_of(group)) {
    const std::string type = tree.get(core::resource_path(name), core::resource::Type),
                      parameters = core::parameters_path(name);
    std::string why;
    if (type == core::physical_disk::type_name && !reach.disk(core::disk_of(tree, name)))
      why = fmt::format(
          "the node has no path to the disk of '{}' (Check its Device with 'holdfast disk list'. To attach "
          "the disk, run: iscsiadm -m node --login; iscsiadm -m session "
          "--rescan; multipath -ll)",
          name);
    if (type == core::ip_address::type_name && tree.get(parameters, core::ip_address::FailOnCarrierLoss))
      why = reach.no_address(tree.key(parameters));
    if (!why.empty()) out.push_back({name, why});
  }
  return out;
}

std::vector<std::string> interfaces_of(const core::Tree& tree, const std::vector<std::string>& resources) {
  Reach reach;
  std::vector<std::string> out;
  for (const auto& name : resources) {
    const auto& parameters = tree.key(core::parameters_path(name));
    const auto address = netaddr::Address::parse(parameters.get(core::ip_address::Address));
    out.push_back(address ? reach.network_of(*address, parameters) : "");
  }
  return out;
}

std::vector<core::ReadinessProblem> addresses_in_use(const core::Tree& tree, const std::string& group) {
  Reach reach;
  std::vector<core::ReadinessProblem> out;
  for (const auto& name : tree.resources_of(group)) {
    if (tree.get(core::resource_path(name), core::resource::Type) != core::ip_address::type_name ||
        core::resource_state(tree, name) != core::ResourceState::offline)
      continue;
    const auto& parameters = tree.key(core::parameters_path(name));
    const auto address = netaddr::Address::parse(parameters.get(core::ip_address::Address));
    if (!address) continue;
    // out_of_reach() tells of an interface that does not work. The other nodes ask at the same moment.
    const auto who =
        netaddr::find_interface(reach.network_of(*address, parameters)).and_then([&](const auto& interface) {
          return netaddr::arp_probe(interface, *address, {.rivals = false});
        });
    if (who && *who)
      out.push_back({name, fmt::format("address {} is in use by {} (Remove it from that machine, or run: "
                                       "holdfast resource set {} Address=ANOTHER)",
                                       address->to_string(), **who, shell_word(name))});
  }
  return out;
}

}  // namespace holdfast
