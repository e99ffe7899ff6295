// The nodes of a tree: where they are kept and how to read them. docs/internals/formats/database.md, "nodes".
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "model/database/paths.h"
#include "model/database/tree.h"
#include "model/properties/property.h"

namespace holdfast::core {

// The functional level for AwaitReset and power fencing. Older nodes would take a group over without waiting.
inline constexpr uint64_t level_of_node_fencing = 4;
// From this level on, all nodes test the fence devices, and a node stops its groups before it is fenced.
inline constexpr uint64_t level_of_fence_trust = 5;

struct NodeRecord {
  NodeId id;
  std::string name;
  std::string key;  // "nodes/3"
};

// Parses a canonical decimal id ("7", not "07"). Returns none for any other text.
NodeId node_id_from(std::string_view text);
// Returns the nodes in id order. Skips keys that are not ids, which check_schema() reports.
std::vector<NodeRecord> all_nodes(const Tree& tree);
NodeSet node_ids(const Tree& tree);
// Returns the id that the next new node gets. It exceeds nodes_max when all ids are used.
uint64_t next_node_id(const Tree& tree);
// None when no node has this name.
NodeId node_named(const Tree& tree, std::string_view name);
inline constexpr const char* no_node = "no node";  // a fixed value of GROUP_OWNER events
// "n1", or "node 7" when it has no name, or "no node".
std::string node_name(const Tree& tree, NodeId id);

struct NodeAddress {
  std::string network, address;
  bool operator==(const NodeAddress&) const = default;
};
// Returns the Addresses of a node, in their stored order.
std::vector<NodeAddress> addresses_of(const Tree& tree, NodeId id);
// Returns an empty string if the node has no address on the network.
std::string address_on(const Tree& tree, NodeId id, std::string_view network);

// A resource monitor that outlives an upgrade in node maintenance keeps the plug-ins of its release.
// Returns a sentence about the old monitor of the node, or an empty string.
std::string old_monitor_text(const Tree& tree, NodeId node);
// Returns a sentence about the first old monitor that would ignore the property, or an empty string.
std::string ignored_by_monitor(const Tree& tree, const Property& property);
inline constexpr const char* old_monitor_remedy =
    "Restart holdfastd there outside node maintenance: systemctl restart holdfastd";

}  // namespace holdfast::core
