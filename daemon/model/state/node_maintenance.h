// The stored state of node maintenance. core/cluster/maintenance.h decides when it begins and ends.
#pragma once

#include <string>

#include "base/ids.h"
#include "base/time/time.h"
#include "model/database/tree.h"

namespace holdfast::core {

// If true, the node's resources may be running even while it is not a member.
bool in_maintenance(const Tree& tree, NodeId node);
// Returns a text such as "until tue 10:15".
std::string maintenance_end(const Tree& tree, NodeId node);

// Each edit requires that the maintenance is unchanged since `tree`.
void begin_maintenance(const Tree& tree, NodeId node, Duration length, uint64_t wall_ms, Edit* edit);
void end_maintenance(const Tree& tree, NodeId node, Edit* edit);

}  // namespace holdfast::core
