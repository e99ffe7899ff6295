// A parallel group is a definition that never runs itself. For each possible owner, the scheduler keeps a
// copy named GROUP@NODE, whose resources are named RESOURCE@NODE. Such an instance is an ordinary group that
// never changes its owner. An instance is Retired when its node is no longer a possible owner, and is deleted
// after it has stopped.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "model/database/tree.h"

namespace holdfast::core::failover {

bool is_parallel(const Tree& tree, std::string_view group);
bool is_instance(const Tree& tree, std::string_view group);
bool belongs_to_instance(const Tree& tree, std::string_view resource);

// Returns the name that a parallel group, or one of its resources, has on the node.
std::string instance_name(const Tree& tree, std::string_view name, NodeId node);
// The reverse of instance_name().
std::string definition_name(std::string_view instance);
// Returns the instance on `node` if the group is parallel, and otherwise the group. The instance may not
// exist.
std::string group_on(const Tree& tree, const std::string& group, NodeId node);

// The nodes that have an instance of the group, including nodes that are down.
NodeSet instance_nodes(const Tree& tree, std::string_view group);
// Adds the removal of the instance and its resources.
void remove_instance(const Tree& tree, std::string_view instance, Edit* edit);

}  // namespace holdfast::core::failover
