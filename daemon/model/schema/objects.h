// Reading cluster objects out of the tree: the questions that commands, waits, status and the schema check
// share. Pure; everything is looked up in the tree that is handed in.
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

// By name, else by id in decimal.
std::optional<NodeRecord> find_node(const Tree& tree, std::string_view name_or_id);

inline ResourceState effective_resource_state(const Tree& tree, NodeSet members, std::string_view resource) {
  return resource_state(tree, resource, members);
}
inline GroupState effective_group_state(const Tree& tree, NodeSet members, std::string_view group) {
  return derive_group_state(tree, group, members);
}
// Is it wanted online: its own PersistentState, or its group's.
bool wanted_online(const Tree& tree, std::string_view resource);

// Nodes that may own the group: the intersection of its resources' PossibleOwners.
NodeSet possible_owners(const Tree& tree, std::string_view group);
NodeSet possible_owners(const Tree& tree, const std::vector<std::string>& resources);
NodeSet nodes_of_list(const Tree& tree, const std::vector<std::string>& names);  // unknown names are left out
// "a -> b -> a" when `resource` with these dependencies closes a circle, else empty.
std::string dependency_cycle(const Tree& tree, const std::string& resource,
                             const std::vector<std::string>& dependencies);
// The same of a group that starts after others.
std::string group_cycle(const Tree& tree, const std::string& group, const std::vector<std::string>& before);
// Everything `resource` needs, itself not included, providers first.
std::vector<std::string> providers_of(const Tree& tree, const std::string& resource);
// Resources that name it in their Dependencies.
std::vector<std::string> dependents_of(const Tree& tree, const std::string& resource);
// All resources that hang together with it through dependencies, itself included.
std::vector<std::string> connected_with(const Tree& tree, const std::string& resource,
                                        bool providers_too = true);

// "'a', 'b'".
std::string quoted_list(const std::vector<std::string>& names);

}  // namespace holdfast::core::objects
