// Commands and refusals that concern node fencing (docs/internals/protocols/node-fencing.md).
#include "base/text/shell_word.h"
#include "core/commands/planner.h"
#include "core/failover/placement/policy.h"
#include "model/fencing/fence_device.h"
#include "model/fencing/resets.h"
#include "model/properties/fields.h"
#include "model/state/node_maintenance.h"

namespace holdfast::core {

Status Planner::node_confirm_off() {
  RETURN_IF_ERROR(only_properties({}));
  HOLDFAST_TRY(const NodeRecord node, need_node(object_));
  if (tree_.get("cluster", cluster::FunctionalLevel) < level_of_node_fencing)
    return refuse(ErrorCode::version,
                  fmt::format("the cluster needs functional level {}", level_of_node_fencing),
                  "Upgrade all nodes, then run: holdfast cluster upgrade");
  if (context_.members.contains(node.id))
    return refuse(ErrorCode::busy, "the node is up", "Switch the machine off, then repeat the command");
  if (in_maintenance(tree_, node.id))
    return refuse(
        ErrorCode::busy, fmt::format("the node is in maintenance {}", maintenance_end(tree_, node.id)),
        fmt::format("Leave maintenance first: holdfast node maintenance {} --off --force", node.name));
  if (is_recorded_as_off(tree_, node.id)) {
    plan_.remark = "the node was already recorded as switched off";
    return {};
  }
  record_power_off(tree_, node.id, fence_state::confirmed, &edit_);
  return {};
}

Status Planner::check_fencing_property(const Property& property, const Value& value) const {
  if (property.scope == Scope::cluster)
    if (const Status valid = check_fence_setting(tree_, property.name, value, !context_.whole_configuration);
        !valid)
      return refuse(valid.error());
  if (property.name != group::AwaitReset || value.number() == 0) return {};
  const NodeId owner{tree_.get(group_path(object_), group::Owner)};
  if (tree_.get(node_path(owner), node::WatchdogTimeout) != 0 ||
      failover::is_stopped(tree_, tree_.resources_of(object_), context_.members))
    return {};
  return refuse(
      ErrorCode::busy,
      fmt::format("AwaitReset needs an armed watchdog on the owner '{}'", node_name(tree_, owner)),
      "Set [watchdog] in /etc/holdfast/holdfast.toml and restart holdfastd, or move the group first");
}

// The settings describe the machine of an evicted node, so its successor must not inherit them.
void Planner::forget_fence_settings(const std::string& node) {
  for (const auto& field : {cluster::FenceAgents, cluster::FenceOptions, cluster::FenceSecrets}) {
    rely_on("cluster", field);
    const auto items = fence_items_without(tree_, field, node);
    if (items.size() == tree_.get("cluster", field).size()) continue;
    put("cluster", field, items);
  }
}

// Without its own options, an agent for all nodes would address the wrong machine.
void Planner::exclude_from_fencing(const std::string& node) {
  if (tree_.get("cluster", cluster::FenceAgents).empty()) return;
  rely_on("cluster", cluster::FenceAgents);
  put("cluster", cluster::FenceAgents, fence_agents_by_node(tree_));
  add_remark(
      fmt::format("{0} has no fence device. Add items with the prefix '{0}:' to FenceAgents, FenceOptions "
                  "and FenceSecrets",
                  node));
}

// The promise belongs to the group, so a resource that leaves the group would start elsewhere without a wait.
Status Planner::check_no_reset_wait(const std::string& group) const {
  const NodeId owner{tree_.get(group_path(group), group::Owner)};
  if (context_.members.contains(owner) || promised_timeout(tree_, group).ns == 0) return {};
  const std::string name = node_name(tree_, owner);
  return refuse(ErrorCode::busy, fmt::format("group '{}' may still run on node '{}'", group, name),
                fmt::format("Wait for the watchdog reset. If the machine is switched off, run: holdfast node "
                            "confirm-off {}",
                            shell_word(name)));
}

}  // namespace holdfast::core
