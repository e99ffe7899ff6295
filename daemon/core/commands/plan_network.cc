// Plans changes of the cluster networks. Every node has one address on each network.
#include <algorithm>

#include "base/text/plain_name.h"
#include "base/text/shell_word.h"
#include "core/commands/planner.h"
#include "model/properties/fields.h"

namespace holdfast::core {
namespace {

// Nodes of an earlier release read their own addresses only from holdfast.toml.
constexpr uint64_t level_of_network_changes = 4;

template <typename Addresses>
auto find_network(Addresses& addresses, const std::string& network) {
  return std::ranges::find(addresses, network, &NodeAddress::network);
}

Status check_same_networks(const std::string& node, const std::vector<NodeAddress>& own,
                           const std::string& other, const std::vector<NodeAddress>& theirs) {
  for (const auto& [network, address] : theirs) {
    const auto same = find_network(own, network);
    if (same == own.end())
      return fail(
          ErrorCode::invalid_argument,
          fmt::format("node '{}' has no address on network '{}', which node '{}' uses", node, network, other),
          0,
          "Give every node one address on each network. To add a network, see: holdfast network add "
          "--help");
    const auto own_ip = parse_ip(same->address);
    const auto their_ip = parse_ip(address);
    if (own_ip && their_ip && is_ipv4(*own_ip) != is_ipv4(*their_ip))
      return fail(
          ErrorCode::invalid_argument,
          fmt::format("nodes '{}' and '{}' use different IP versions on network '{}'", node, other, network),
          0, "Use only IPv4 or only IPv6 addresses on one network");
  }
  return {};
}

}  // namespace

// Checks the table as a whole, and against the virtual IPs.
Status Planner::check_addresses(const AddressTable& table) const {
  std::map<IpBytes, std::string> users;
  for (const auto& resource : tree_.children("resources"))
    if (tree_.get(resource_path(resource), resource::Type) == ip_address::type_name)
      if (const auto ip = parse_ip(tree_.get(parameters_path(resource), ip_address::Address)))
        users[*ip] = fmt::format("resource '{}'", resource);
  for (const auto& [node, addresses] : table) {
    if (addresses.size() > networks_max)
      return refuse(ErrorCode::full,
                    fmt::format("the cluster would have {} networks, but at most {} are supported",
                                addresses.size(), networks_max));
    for (const auto& [network, address] : addresses) {
      const auto ip = parse_ip(address);
      if (!ip)
        return refuse(ErrorCode::invalid_argument, fmt::format("'{}' is not an IP address", address),
                      "Write for example 192.0.2.7 or 2001:db8::7");
      const std::string user = fmt::format("node '{}' on network '{}'", node, network);
      if (const auto [earlier, added] = users.emplace(*ip, user); !added)
        return refuse(ErrorCode::already_exists,
                      fmt::format("address {} would belong to {} and to {}", address, earlier->second, user),
                      "Choose an unused address");
    }
    for (const auto& [other, theirs] : table)
      if (const Status same = check_same_networks(node, addresses, other, theirs); !same)
        return refuse(same.error());
  }
  return {};
}

// Returns the validated Addresses of the node that the command adds.
Result<std::vector<std::string>> Planner::new_addresses() {
  const api::Property* property = given(node::Addresses);
  auto entries = property != nullptr ? items_of(*property) : std::vector<std::string>();
  if (entries.empty())
    return refuse(ErrorCode::invalid_argument, "the node has no Addresses",
                  "Specify NETWORK=ADDRESS for each network");
  AddressTable table;
  for (const auto& node : all_nodes(tree_)) table[node.name] = addresses_of(tree_, node.id);
  auto& own = table[object_];
  for (const auto& entry : entries) {
    const size_t equals = entry.find('=');
    const std::string network = entry.substr(0, equals);
    if (equals == std::string::npos || !valid_component(network) || !parse_ip(entry.substr(equals + 1)))
      return refuse(ErrorCode::invalid_argument, fmt::format("'{}' is not NETWORK=ADDRESS", entry),
                    "Write for example lan=192.0.2.7 or lan=2001:db8::7");
    if (find_network(own, network) != own.end())
      return refuse(ErrorCode::invalid_argument, fmt::format("network '{}' is given twice", network));
    own.push_back({network, entry.substr(equals + 1)});
    if (own.size() > networks_max) break;
  }
  RETURN_IF_ERROR(check_addresses(table));
  return entries;
}

Result<Planner::AddressTable> Planner::addresses_to_change(bool network_exists) const {
  if (const uint64_t level = tree_.get("cluster", cluster::FunctionalLevel); level < level_of_network_changes)
    return refuse(ErrorCode::version,
                  fmt::format("the command needs functional level {}, but the cluster has level {}",
                              level_of_network_changes, level),
                  "Upgrade all nodes, then run: holdfast cluster upgrade");
  AddressTable table;
  bool exists = false;
  for (const auto& node : all_nodes(tree_)) {
    const auto& own = table[node.name] = addresses_of(tree_, node.id);
    exists = exists || find_network(own, object_) != own.end();
  }
  if (exists && !network_exists)
    return refuse(
        ErrorCode::already_exists, "the network already exists",
        fmt::format("Change its addresses with: holdfast network set {} NODE=ADDRESS", shell_word(object_)));
  if (!exists && network_exists)
    return refuse(ErrorCode::not_found, "the network does not exist",
                  "List the networks with: holdfast network list");
  return table;
}

// A node that misses the change may share no network with the cluster when it returns.
Status Planner::check_all_nodes_up() const {
  for (const auto& node : all_nodes(tree_))
    if (!context_.members.contains(node.id) && !command_.force())
      return refuse(ErrorCode::busy, fmt::format("node '{}' is down and would miss the change", node.name),
                    "Start the node first. With --force, you may have to correct the [[network]] sections of "
                    "its holdfast.toml by hand");
  return {};
}

Status Planner::take_given_addresses(AddressTable* table) const {
  if (command_.properties().empty())
    return refuse(ErrorCode::invalid_argument, "no address was given", "Specify NODE=ADDRESS");
  for (const auto& property : command_.properties()) {
    HOLDFAST_TRY(const NodeRecord node, need_node(property.name()));
    auto& own = (*table)[node.name];
    if (const auto present = find_network(own, object_); present != own.end())
      present->address = property.value();
    else
      own.push_back({object_, property.value()});
  }
  return check_addresses(*table);
}

Status Planner::store_addresses(const AddressTable& table) {
  change_structure();
  for (const auto& node : all_nodes(tree_)) {
    std::vector<std::string> entries;
    for (const auto& [network, address] : table.at(node.name))
      entries.push_back(fmt::format("{}={}", network, address));
    if (entries.empty())
      return refuse(ErrorCode::busy, fmt::format("node '{}' has no other network", node.name),
                    "Add another network first. See: holdfast network add --help");
    put(node.key, node::Addresses, entries);
    put(node.key, node::FollowsAddresses, true);
  }
  return {};
}

Status Planner::network_add() {
  HOLDFAST_TRY(auto table, addresses_to_change(false));
  if (!is_plain_name(object_))
    return refuse(ErrorCode::invalid_argument, "the name is not allowed",
                  "Use 1 to 63 letters, digits, '-', '.' or '_', starting with a letter or digit");
  RETURN_IF_ERROR(take_given_addresses(&table));
  return store_addresses(table);
}

Status Planner::network_set() {
  HOLDFAST_TRY(auto table, addresses_to_change(true));
  RETURN_IF_ERROR(take_given_addresses(&table));
  RETURN_IF_ERROR(check_all_nodes_up());
  return store_addresses(table);
}

Status Planner::network_remove() {
  RETURN_IF_ERROR(only_properties({}));
  HOLDFAST_TRY(auto table, addresses_to_change(true));
  for (auto& [node, own] : table)
    std::erase_if(own, [&](const NodeAddress& a) { return a.network == object_; });
  RETURN_IF_ERROR(store_addresses(table));
  return check_all_nodes_up();
}

}  // namespace holdfast::core
