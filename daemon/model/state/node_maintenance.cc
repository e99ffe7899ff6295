#include "model/state/node_maintenance.h"

#include "model/properties/fields.h"
#include "model/time/local_time.h"

namespace holdfast::core {
namespace {

void count_change(const Tree& tree, const std::string& key, Edit* edit) {
  edit->require_key(key);
  if (const Value* changes = tree.find_value(key, node::MaintenanceChanges))
    edit->require_equal(key, node::MaintenanceChanges, *changes);
  else
    edit->require_unset(key, node::MaintenanceChanges);
  edit->set(key, node::MaintenanceChanges, tree.get(key, node::MaintenanceChanges) + 1);
}

}  // namespace

bool in_maintenance(const Tree& tree, NodeId node) {
  return tree.get(node_path(node), node::MaintenanceSeconds) != 0;
}

std::string maintenance_end(const Tree& tree, NodeId node) {
  return "until " + day_and_time(tree.get("cluster", cluster::TimeZone),
                                 tree.get(node_path(node), node::MaintenanceUntil));
}

void begin_maintenance(const Tree& tree, NodeId node, Duration length, uint64_t wall_ms, Edit* edit) {
  const std::string key = node_path(node);
  count_change(tree, key, edit);
  const auto ms = static_cast<uint64_t>(length.ms());
  edit->set(key, node::MaintenanceSeconds, ms / 1000).set(key, node::MaintenanceUntil, wall_ms + ms);
}

void end_maintenance(const Tree& tree, NodeId node, Edit* edit) {
  const std::string key = node_path(node);
  count_change(tree, key, edit);
  for (const auto name : Names{node::MaintenanceSeconds, node::MaintenanceUntil, node::MaintenanceAsked})
    edit->unset(key, name);
}

}  // namespace holdfast::core
