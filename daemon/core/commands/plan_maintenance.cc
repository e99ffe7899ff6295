// A command only requests node maintenance. The node itself enters and leaves it
// (core/cluster/maintenance.h).
#include "core/commands/planner.h"
#include "model/properties/bounds.h"
#include "model/properties/fields.h"
#include "model/state/node_maintenance.h"

namespace holdfast::core {
namespace {

// Nodes of an earlier release would take its groups over.
constexpr uint64_t level_of_maintenance = 3;

}  // namespace

Status Planner::node_maintenance() {
  RETURN_IF_ERROR(only_properties({"Seconds"}));
  HOLDFAST_TRY(const NodeRecord node, need_node(object_));
  const api::Property* given_seconds = given("Seconds");
  if (given_seconds == nullptr)
    return refuse(ErrorCode::invalid_argument, "Seconds is missing",
                  "Specify the duration, or 0 to leave maintenance");
  Property length;
  length.name = "Seconds", length.kind = PropertyType::number, length.unit = "s";
  length.max = maintenance_max.ms() / 1000;
  const auto value = parse_value(length, input_of(*given_seconds));
  if (!value) return refuse(value.error());
  const uint64_t seconds = value->number();
  if (seconds != 0 && seconds < maintenance_min.ms() / 1000)
    return refuse(ErrorCode::invalid_argument,
                  fmt::format("the duration must be at least {} s", maintenance_min.ms() / 1000));
  if (seconds == 0 && !in_maintenance(tree_, node.id) &&
      !tree_.find_value(node.key, node::MaintenanceAsked)) {
    plan_.remark = "the node was not in maintenance";
    return {};
  }
  if (tree_.get("cluster", cluster::FunctionalLevel) < level_of_maintenance)
    return refuse(ErrorCode::version,
                  fmt::format("the cluster needs functional level {}", level_of_maintenance),
                  "Upgrade all nodes, then run: holdfast cluster upgrade");
  if (!context_.members.contains(node.id)) {
    if (seconds != 0) return refuse(ErrorCode::busy, "the node is down");
    if (!command_.force())
      return refuse(ErrorCode::busy,
                    fmt::format("the node is unreachable, and its resources may run {}",
                                maintenance_end(tree_, node.id)),
                    "Start holdfastd on that node. If the machine is switched off, add --force");
    rely_on(node.key, node::Joins);
    end_maintenance(tree_, node.id, &edit_);
    return {};
  }
  if (seconds != 0 && tree_.get(node.key, node::Stopping))
    return refuse(ErrorCode::busy, "the node is leaving the cluster");
  edit_.require_key(node.key).set(node.key, node::MaintenanceAsked, seconds);
  wait_for(seconds == 0 ? Wait::Kind::maintenance_over : Wait::Kind::in_maintenance, {}, node.id);
  return {};
}

// A resource that leaves its group may start elsewhere at once. A node in maintenance may have just started
// it, and no lease would stop it there.
Status Planner::owner_not_in_maintenance(const std::string& group) const {
  const NodeId owner{tree_.get(group_path(group), group::Owner)};
  if (!in_maintenance(tree_, owner)) return {};
  const std::string name = node_name(tree_, owner);
  return refuse(ErrorCode::busy,
                fmt::format("the owner '{}' is in maintenance {}", name, maintenance_end(tree_, owner)),
                fmt::format("Leave maintenance first: holdfast node maintenance {} --off", name));
}

}  // namespace holdfast::core
