#include "model/schema/source_agents.h"

#include "base/text/shell_word.h"
#include "model/properties/fields.h"
#include "model/properties/ip_text.h"
#include "model/relations/parallel.h"

namespace holdfast::core {
namespace {

using OptionalIp = std::optional<objects::IpBytes>;

// Returns nullopt unless the resource runs one of these agents of the provider heartbeat.
OptionalIp agent_address(const std::string& type, const Tree::Key& parameters, Names agents,
                         std::string_view prefix) {
  if (type != ocf_agent::type_name) return std::nullopt;
  const auto parts = split(parameters.get(ocf_agent::Agent), ':');
  if (parts.size() < 2 || parts[parts.size() - 2] != "heartbeat" || !is_in(parts.back(), agents))
    return std::nullopt;
  OptionalIp address;
  for (const auto& item : parameters.get(ocf_agent::Parameters))
    if (item.starts_with(prefix)) address = objects::parse_ip(trim(item.substr(prefix.size())));
  return address;
}

OptionalIp source_agent_ip(const std::string& type, const Tree::Key& parameters) {
  return agent_address(type, parameters, {"IPsrcaddr"}, "ipaddress=");
}

OptionalIp virtual_ip(const std::string& type, const Tree::Key& parameters) {
  if (type == ip_address::type_name) return objects::parse_ip(parameters.get(ip_address::Address));
  return agent_address(type, parameters, {"IPaddr", "IPaddr2"}, "ip=");
}

LostRoutes describe_pair(const std::string& agent, const std::string& address,
                         const std::string& address_type) {
  return {fmt::format("the agent IPsrcaddr of '{}' ties a node's own routes to the virtual IP '{}', so a "
                      "short network fault deletes these routes",
                      agent, address),
          address_type == ip_address::type_name
              ? fmt::format("Do without '{}', and use: holdfast resource set {} SourceAddress=1", agent,
                            shell_word(address))
              : fmt::format("Replace '{}' and '{}' with one ip-address resource that has SourceAddress=1",
                            agent, address)};
}

}  // namespace

std::optional<LostRoutes> lost_routes(const Tree& tree, const std::string& name, const std::string& type,
                                      const Tree::Key& parameters) {
  const OptionalIp as_agent = source_agent_ip(type, parameters), as_address = virtual_ip(type, parameters);
  if (!as_agent && !as_address) return std::nullopt;
  for (const auto& other : tree.children("resources")) {
    if (other == name) continue;
    const std::string other_type = tree.get(resource_path(other), resource::Type);
    const Tree::Key& theirs = tree.key(parameters_path(other));
    if (as_agent && virtual_ip(other_type, theirs) == as_agent) return describe_pair(name, other, other_type);
    if (as_address && source_agent_ip(other_type, theirs) == as_address)
      return describe_pair(other, name, type);
  }
  return std::nullopt;
}

std::vector<std::string> lost_routes_warnings(const Tree& tree) {
  std::vector<std::string> warnings;
  tree.visit_children("resources", [&](std::string_view child, const Tree::Key& key) {
    const std::string type = key.get(resource::Type);
    if (type != ocf_agent::type_name) return;
    const std::string name(child);
    const Tree::Key& parameters = tree.key(parameters_path(name));
    if (!source_agent_ip(type, parameters) || failover::belongs_to_instance(tree, name)) return;
    if (const auto found = lost_routes(tree, name, type, parameters))
      warnings.push_back(found->problem + ". " + found->hint);
  });
  return warnings;
}

}  // namespace holdfast::core
