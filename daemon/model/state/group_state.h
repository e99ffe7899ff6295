// The visible states of resources and groups, derived from the database. The numbers match Windows clusters.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "model/database/tree.h"

namespace holdfast::core {

enum class ResourceState : int32_t {
  online = 2,
  offline = 3,
  failed = 4,
  online_pending = 129,
  offline_pending = 130
};
enum class GroupState : int32_t { online = 0, offline = 1, failed = 2, partial_online = 3, pending = 4 };

// Returns the state that was reported in the group's current generation, or Offline. The reports of earlier
// owners no longer apply.
ResourceState resource_state(const Tree& tree, std::string_view resource);
// Also returns Offline if the owner is neither in `members` nor in maintenance.
ResourceState resource_state(const Tree& tree, std::string_view resource, NodeSet members);

// The first match applies: Failed if the group or a resource has failed, Pending if a resource is pending,
// Offline if no resource is online, Online if all are online, and otherwise PartialOnline.
GroupState derive_group_state(const Tree& tree, std::string_view group);
GroupState derive_group_state(const Tree& tree, std::string_view group, NodeSet members);
// Faster overload for callers that already know the resources of the group.
GroupState derive_group_state(const Tree& tree, std::string_view group, NodeSet members,
                              const std::vector<std::string>& resources);

// Returns one of `resources` that is in maintenance and has not stopped, or an empty string. The cluster
// does not stop such a resource, so its group cannot move.
std::string running_in_maintenance(const Tree& tree, const std::vector<std::string>& resources);

}  // namespace holdfast::core
