// R3: computes when no removed node can still run a resource.
#include <algorithm>

#include "core/failover/executor/executor.h"
#include "model/properties/bounds.h"
#include "model/state/storage_stack.h"

namespace holdfast::core {

using failover::GroupFacts;

Instant Executor::guard_until() const {
  return std::max(host_.guard_until(), all_held_at_);
}

Instant Executor::guard_until(const std::string& resource) const {
  const bool unmounts = !guard_until().is_never() && failover::is_unfenced_mount(host_.database(), resource);
  return guard_until() + (unmounts ? terminate_max : Duration());
}

// An adopted resource has no group until its first evaluation, and a deleted resource is not in the database.
bool Executor::is_active(const std::string& group) const {
  return std::ranges::any_of(locals_, [&](const auto& entry) {
    const auto& [name, local] = entry;
    return active(local) && (local.group.empty() ? host_.database().get(resource_path(name), resource::Group)
                                                 : local.group) == group;
  });
}

// A node starts to suspend its resources when its lease expires. Its groups may move again before the wait is
// over, so the wait never becomes shorter.
void Executor::allow_for_holds(const failover::GroupIndex& index, Instant now) {
  const Instant lease_over = host_.guard_until();
  int64_t all = 0;
  for (const auto& [name, resources] : index) all += std::ssize(resources);
  if (now >= lease_over + hold_each * all) return;
  const NodeSet members = host_.members();
  std::map<NodeId, int64_t> had;
  for (const auto& [name, resources] : index) {
    const GroupFacts group = failover::read_group(host_.database(), name);
    for (const NodeId node : {group.owner, group.previous_owner})
      if (!node.is_none() && !members.contains(node)) had[node] += std::ssize(resources);
  }
  for (const auto& [node, count] : had) all_held_at_ = std::max(all_held_at_, lease_over + hold_each * count);
}

// Once true, this stays true for the generation, because only owners run a resource. The release of the last
// owner covers the resources that were then in the group.
bool Executor::clear(const GroupFacts& group, const std::string& resource, Local& local, Instant now) {
  if (local.clear_in == group.generation) return true;
  const bool handed_over =
      group.settled() &&
      host_.database().get(resource_path(resource), resource::StateGeneration) == group.settled_generation;
  if (!handed_over && now < guard_until(resource)) return false;
  local.clear_in = group.generation;
  return true;
}

}  // namespace holdfast::core
