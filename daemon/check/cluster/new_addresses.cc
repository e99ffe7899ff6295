#include "check/cluster/new_addresses.h"

#include <sys/socket.h>

#include "holdfast/named.h"
#include "model/database/paths.h"
#include "model/properties/fields.h"
#include "netaddr/arp.h"
#include "netaddr/netlink.h"
#include "ops/session/read.h"
#include "ops/session/service.h"
#include "proto/published.h"

namespace holdfast::ops {
namespace {

std::string value_given(const api::Command& command, std::string_view name) {
  const auto* property = client::find_named(command.properties(), std::string(name));
  return property == nullptr ? "" : property->value();
}

// Returns the MAC of another machine that answers for the address. `network` names an interface, or is empty.
Result<std::optional<std::string>> find_user(const netaddr::Address& address, const std::string& network) {
  HOLDFAST_TRY(const auto own, netaddr::list_addresses());
  HOLDFAST_TRY(const auto interface, network.empty() ? netaddr::find_interface_of_subnet(
                                                           address, netaddr::prefix_around(address, own))
                                                     : netaddr::find_interface(network));
  return netaddr::arp_probe(interface, address, {.rivals = false});
}

bool is_virtual_ip(const core::Tree& tree, const std::string& resource) {
  return tree.get(core::resource_path(resource), core::resource::Type) == core::ip_address::type_name;
}

// A running resource keeps its old address until it restarts.
bool belongs_to_cluster(const core::Tree& tree, const std::string& address) {
  return std::ranges::any_of(tree.children("resources"), [&](const std::string& name) {
    const auto published = tree.get(core::resource_path(name), core::resource::Published);
    return is_virtual_ip(tree, name) &&
           (tree.get(core::parameters_path(name), core::ip_address::Address) == address ||
            published_value(published, core::ip_address::Address.name) == address);
  });
}

}  // namespace

Status refuse_used_addresses(Context& context, const std::vector<api::Command>& commands) {
  for (const auto& command : commands) {
    const bool is_new = command.verb() == api::Command::RESOURCE_CREATE;
    if (is_new && value_given(command, core::resource::Type.name) != core::ip_address::type_name) continue;
    const std::string typed = value_given(command, core::ip_address::Address.name);
    const auto address = netaddr::Address::parse(trim(typed.substr(0, typed.find('/'))));
    if (!address || address->family != AF_INET) continue;
    const auto user = find_user(*address, trim(value_given(command, core::ip_address::Network.name)))
                          .value_or(std::nullopt);
    if (!user) continue;
    HOLDFAST_TRY(auto client, connect(context));
    HOLDFAST_TRY(const auto tree, read_database(client, "resources"));
    if ((!is_new && !is_virtual_ip(tree, command.object())) || belongs_to_cluster(tree, address->to_string()))
      continue;
    // The hint suggests --force, so the cluster's own refusals come first.
    api::WhatIf trial;
    trial.mutable_commands()->Assign(commands.begin(), commands.end());
    RETURN_IF_ERROR(client.what_if(trial, service_timeout));
    return fail(
        ErrorCode::already_exists,
        fmt::format("Cannot use address {}: the machine with the MAC {} has it", address->to_string(), *user),
        0, "Choose a free address. If that machine gives it up before the resource starts, add --force");
  }
  return {};
}

}  // namespace holdfast::ops
