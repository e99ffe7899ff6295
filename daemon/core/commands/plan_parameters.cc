// Rules for the parameters of the types ip-address, nfs-export, ocf-agent and systemd-unit.
#include "base/pacemaker_agents.h"
#include "base/unit_type.h"
#include "core/commands/planner.h"
#include "model/properties/address_notation.h"
#include "model/properties/fields.h"
#include "model/schema/source_agents.h"

namespace holdfast::core {
namespace {

bool is_address_property(std::string_view name) {
  return is_in(name, Names{ip_address::Address, ip_address::SubnetMask, ip_address::PrefixLength,
                           ip_address::Network});
}

bool is_link_local(const objects::IpBytes& ip) {
  return ip[0] == 0xfe && (ip[1] & 0xc0U) == 0x80;
}

// Rejects the notation of /etc/exports. Square brackets occur in IPv6 addresses and in patterns.
bool is_one_nfs_client(const std::string& client) {
  return std::ranges::all_of(client, [](unsigned char c) {
    return c > ' ' && c < 0x7f && !is_in(static_cast<char>(c), std::string_view("(),;\"'"));
  });
}

}  // namespace

// A whole configuration may come from an earlier release, which accepted the value.
Status Planner::refuse_new(const std::string& problem, const std::string& hint) {
  if (!context_.whole_configuration && !context_.stored)
    return refuse(ErrorCode::invalid_argument, problem, hint);
  add_remark("Warning: " + problem);
  return {};
}

Status Planner::refuse_unless_forced(const std::string& problem, const std::string& hint) {
  if (!command_.force()) return refuse_new(problem, hint);
  add_remark("Warning: " + problem);
  return {};
}

// Returns the properties of the command, with an address in its stored form.
Result<std::vector<api::Property>> Planner::normalized_properties(const std::string& type) {
  std::vector<api::Property> out(command_.properties().begin(), command_.properties().end());
  if (type != ip_address::type_name) return out;
  AddressProperties written;
  for (const auto& p : out)
    if (is_address_property(p.name()) && !p.unset() && !p.is_list()) written[p.name()] = p.value();
  auto normal = normalize_address(written);
  if (!normal) {
    RETURN_IF_ERROR(refuse_new(normal.error().message, normal.error().hint));
    return out;
  }
  // The plug-in prefers SubnetMask, so a stored mask would hide the new prefix.
  if (normal->contains(ip_address::PrefixLength.name) && !context_.whole_configuration)
    normal->emplace(ip_address::SubnetMask.name, "");
  for (const auto& [name, value] : written) normal->emplace(name, "");
  for (const auto& [name, value] : *normal) {
    const auto before = written.find(name);
    if (before != written.end() && before->second == value) continue;
    std::erase_if(out, [&name = name](const api::Property& p) { return p.name() == name; });
    api::Property& p = out.emplace_back();
    p.set_name(name);
    p.set_value(value);
    p.set_unset(value.empty());
  }
  return out;
}

// Checks the parameters as they will be after the command.
Status Planner::check_parameters(const std::string& type) {
  const Tree::Key parameters = edited(parameters_path(object_));
  // For a whole configuration, new_unsafe_settings() reports the pair.
  if (!context_.whole_configuration &&
      (given(ip_address::Address) || given(ocf_agent::Agent) || given(ocf_agent::Parameters)))
    if (const auto lost = lost_routes(tree_, object_, type, parameters))
      RETURN_IF_ERROR(refuse_new(lost->problem, lost->hint));
  if (type == ocf_agent::type_name && (given(ocf_agent::Agent) || given(ocf_agent::Parameters))) {
    const auto need = pacemaker_need(parameters.get(ocf_agent::Agent), parameters.get(ocf_agent::Parameters));
    return need ? refuse_new(need->problem, need->hint) : Status();
  }
  if (type == nfs_export::type_name && given(nfs_export::Clients))
    for (const auto& client : parameters.get(nfs_export::Clients))
      if (!is_one_nfs_client(client))
        return refuse_unless_forced(
            fmt::format("'{}' in Clients is not one address, network or host name", client),
            "Separate the clients with commas, and put options into ExportOptions. Write for example "
            "Clients=192.0.2.0/24,198.51.100.0/24");
  if (type == systemd_unit::type_name && given(systemd_unit::Unit)) {
    constexpr uint64_t level_of_timers = 5;
    const std::string unit = parameters.get(systemd_unit::Unit);
    if (!unit_can_be_resource(unit))
      return refuse_new(
          fmt::format("the unit '{}' is of type {}, which cannot be a resource", unit, unit_type(unit)),
          "Set Unit to a service or a timer");
    if (unit_type(unit) == "timer" && tree_.get("cluster", cluster::FunctionalLevel) < level_of_timers)
      return refuse_new(fmt::format("the timer '{}' needs functional level {}", unit, level_of_timers),
                        "Upgrade all nodes, then run: holdfast cluster upgrade");
  }
  const auto& properties = command_.properties();
  if (type != ip_address::type_name || std::none_of(properties.begin(), properties.end(), [](const auto& p) {
        return is_address_property(p.name());
      }))
    return {};
  const std::string address = parameters.get(ip_address::Address);
  const auto ip = objects::parse_ip(address);
  if (!ip) return {};
  if (const uint64_t prefix = parameters.get(ip_address::PrefixLength); objects::is_ipv4(*ip) && prefix > 32)
    return refuse_new(
        fmt::format("the prefix length {} is too long for the IPv4 address {}", prefix, address),
        "Set PrefixLength to at most 32");
  if (is_link_local(*ip) && parameters.get(ip_address::Network).empty())
    return refuse_new(fmt::format("the link-local address {} fits every interface", address),
                      fmt::format("Name the interface, for example: Address={}%eth0", address));
  return {};
}

}  // namespace holdfast::core
