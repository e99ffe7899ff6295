// Queries on cluster objects, shared by commands, waits, status and the schema check. They read only the
// given tree.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "model/database/tree.h"
#include "model/properties/ip_text.h"
#include "model/state/group_state.h"
#include "model/state/nodes.h"

namespace holdfast::core::objects {

using core::GroupState;
using core::ResourceState;
std::string_view to_string(ResourceState state);
std::string_view to_string(GroupState state);

constexpr size_t object_name_bytes_max = 64;  // fits a certificate's common name and a journal line

// Finds a node by name, or else by its decimal id.
std::optional<NodeRecord> find_node(const Tree& tree, std::string_view name_or_id);

inline ResourceState effective_resource_state(const Tree& tree, NodeSet members, std::string_view resource) {
  return resource_state(tree, resource, members);
}
inline GroupState effective_group_state(const Tree& tree, NodeSet members, std::string_view group) {
  return derive_group_state(tree, group, members);
}
// Returns the PersistentState of the resource, or of its group if the resource has none.
bool wished_online(const Tree& tree, std::string_view resource);
// Like wished_online(), but false during a hold.
bool wanted_online(const Tree& tree, std::string_view resource);

// Nodes that may own the group: the intersection of its resources' PossibleOwners.
NodeSet possible_owners(const Tree& tree, std::string_view group);
NodeSet possible_owners(const Tree& tree, const std::vector<std::string>& resources);
NodeSet nodes_of_list(const Tree& tree, const std::vector<std::string>& names);  // unknown names are left out
// Returns "a -> b -> a" if these dependencies of `resource` would create a cycle, or else an empty string.
std::string dependency_cycle(const Tree& tree, const std::string& resource,
                             const std::vector<std::string>& dependencies);
// Like dependency_cycle(), for a group.
std::string group_cycle(const Tree& tree, const std::string& group, const std::vector<std::string>& before);
// Returns the direct and indirect dependencies of `resource`, providers first.
std::vector<std::string> providers_of(const Tree& tree, const std::string& resource);
// Returns the resources that depend directly on `resource`.
std::vector<std::string> dependents_of(const Tree& tree, const std::string& resource);
// Returns `resource` and all resources that are connected to it through dependencies.
std::vector<std::string> connected_with(const Tree& tree, const std::string& resource,
                                        bool providers_too = true);

// "'a', 'b'".
std::string quoted_list(const std::vector<std::string>& names);

}  // namespace holdfast::core::objects
