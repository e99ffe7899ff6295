// Turns the values that running resources publish into the warnings and notes of the status.
#pragma once

#include <string>
#include <vector>

#include "model/database/tree.h"
#include "proto/api.pb.h"

namespace holdfast::core {

// Adds the warnings about disk space, and the notes of the resource.
void add_resource_notices(const api::ResourceStatus& resource, api::Status* status);
// Adds the notes of the readiness checks of a member.
void add_readiness_notes(const Tree& tree, NodeId node, api::Status* status);
// For a pending group: warns if it cannot start without a repair or a command.
// Adds the finding that keeps a group down until it has run for `proven_after`.
void add_outage(const Tree& tree, const api::GroupStatus& group, api::Status* status);
// Returns true if it has added a warning.
bool warn_of_blocked_start(const Tree& tree, NodeSet members, const std::string& group,
                           const std::vector<std::string>& resources, api::Status* status);
// Returns the command that ends the maintenance which covers the resource, or an empty string.
std::string leave_maintenance_command(const Tree& tree, const std::string& resource);
// Warns of a hold, and of parameters that a monitor of an earlier release ignores.
void warn_of_leftovers(const Tree& tree, const std::string& resource, api::Status* status);

}  // namespace holdfast::core
