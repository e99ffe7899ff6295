#include "model/state/nodes.h"

#include <algorithm>
#include <charconv>

#include "model/properties/fields.h"

namespace holdfast::core {

NodeId node_id_from(std::string_view text) {
  uint64_t id = 0;
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), id);
  if (error != std::errc() || end != text.data() + text.size() || id < 1 || id > nodes_max) return {};
  return std::to_string(id) == text ? NodeId{id} : NodeId{};
}

std::vector<NodeRecord> all_nodes(const Tree& tree) {
  std::vector<NodeRecord> out;
  for (const auto& child : tree.children("nodes")) {
    std::string key = "nodes/" + child;
    if (NodeId id = node_id_from(child); !id.is_none()) out.push_back({id, tree.get(key, node::Name), key});
  }
  // Byte order of the keys is not the order of ids.
  std::sort(out.begin(), out.end(), [](const auto& a, const auto& b) { return a.id < b.id; });
  return out;
}

NodeSet node_ids(const Tree& tree) {
  NodeSet out;
  for (const auto& child : tree.children("nodes"))
    if (NodeId id = node_id_from(child); !id.is_none()) out.add(id);
  return out;
}

NodeId node_named(const Tree& tree, std::string_view name) {
  for (NodeId id : node_ids(tree))
    if (tree.get(node_path(id), node::Name) == name) return id;
  return {};
}

std::string node_name(const Tree& tree, NodeId id) {
  if (id.is_none()) return no_node;
  std::string name = tree.get(node_path(id), node::Name);
  return name.empty() ? "node " + std::to_string(id.value) : name;
}

uint64_t next_node_id(const Tree& tree) {
  uint64_t id = tree.number("cluster", cluster::NextNode, 1);
  for (const auto& node : all_nodes(tree)) id = std::max(id, node.id.value + 1);
  return id;
}

std::vector<NodeAddress> addresses_of(const Tree& tree, NodeId id) {
  std::vector<NodeAddress> out;
  for (const auto& entry : tree.get(node_path(id), node::Addresses))
    if (const size_t equals = entry.find('='); equals != std::string::npos)
      out.push_back({entry.substr(0, equals), entry.substr(equals + 1)});
  return out;
}

std::string address_on(const Tree& tree, NodeId id, std::string_view network) {
  for (auto& own : addresses_of(tree, id))
    if (own.network == network) return std::move(own.address);
  return {};
}

std::string old_monitor_text(const Tree& tree, NodeId node) {
  const std::string software = tree.get(node_path(node), node::OldMonitor);
  if (software.empty()) return {};
  return fmt::format("node '{}' still runs a resource monitor of {}", node_name(tree, node), software);
}

std::string ignored_by_monitor(const Tree& tree, const Property& property) {
  if (property.scope != Scope::parameter || property.since == 0) return {};
  for (const NodeId node : node_ids(tree))
    if (tree.number(node_path(node), node::OldMonitorLevel, UINT64_MAX) < property.since)
      return fmt::format("{}, which ignores {}", old_monitor_text(tree, node), property.name);
  return {};
}

}  // namespace holdfast::core
