#include "model/state/supervised.h"
#include <algorithm>
#include "model/properties/fields.h"
#include "model/state/nodes.h"
#include "model/state/retries.h"

namespace holdfast::core::failover {

bool supervises_changes(const Tree& tree, NodeId node) {
  const Tree::Key& key = tree.key(node_path(node));
  return key.get(node::Joins) == 0 || key.find(node::JoinedAs) != nullptr;
}

bool protects_from_new_resources(const Tree& tree, const std::string& group) {
  for (const NodeId node : node_ids(tree))
    if (!supervises_changes(tree, node)) return false;
  const GroupFacts facts = read_group(tree, group);
  if (facts.generation == 0 || facts.failed) return false;
  // The states do not matter, because a running group is briefly offline during a move.
  return std::ranges::any_of(tree.resources_of(group), [&](const std::string& name) {
    const Tree::Key& key = tree.key(resource_path(name));
    return key.find(resource::State) != nullptr && is_switched_on(key, facts.persistent);
  });
}

bool is_unproven(const Tree& tree, const std::string& resource) {
  const Tree::Key& key = tree.key(resource_path(resource));
  if (key.get(resource::Unproven) == 0) return false;
  return std::ranges::none_of(tree.resources_of(key.get(resource::Group)), [&](const std::string& other) {
    return is_in(resource, providers_named(tree.get(resource_path(other), resource::Dependencies)));
  });
}

uint64_t restart_request(const Tree& tree, const Tree::Key& resource) {
  const uint64_t request = resource.get(resource::RestartRequest);
  if (request == 0) return 0;
  const uint64_t generation = tree.get(group_path(resource.get(resource::Group)), group::Generation);
  return resource.get(resource::RestartGeneration) == generation ? request : 0;
}

bool failure_moves_group(const Tree& tree, const GroupFacts& group, const ResourceFacts& resource) {
  if (is_kept_down(tree, group, resource.name) || !group.repair.empty() || resource.restart_request != 0)
    return false;
  if (resource.restart_action == RestartAction::restart_and_fail_over && !is_unproven(tree, resource.name))
    return true;
  // A planned move goes back for each resource that ran before it, even for a new one.
  return !group.return_to.is_none() &&
         tree.get(resource_path(resource.name), resource::Unproven) != group.generation &&
         !is_in(resource.name, tree.get(group_path(group.name), group::FailedBeforeMove));
}

void note_failed_move(const std::string& group, const FailedMove& move, Edit* edit) {
  const std::string path = group_path(group);
  edit->set(path, group::MoveFailedOn, move.nodes.bits())
      .set(path, group::MoveFailure, move.text)
      .set(path, group::MoveFailedAt, move.wall_ms);
}

void forget_failed_move(const Tree& tree, const std::string& group, Edit* edit) {
  const std::string path = group_path(group);
  for (const auto name : Names{group::MoveFailedOn, group::MoveFailure, group::MoveFailedAt})
    if (tree.find_value(path, name) != nullptr) edit->require_key(path).unset(path, name);
}

StartSettings start_settings(const Tree& tree, const std::string& resource) {
  StartSettings settings;
  const Tree::Key& key = tree.key(resource_path(resource));
  const std::string type = key.get(resource::Type);
  for (const auto& [name, value] : tree.key(parameters_path(resource)).values)
    if (const Property* known = find_property(Scope::parameter, type, name);
        known == nullptr || known->scope != Scope::parameter || !known->live)
      settings[name] = value.SerializeAsString();
  for (const Property& property : all_properties())
    if (property.scope == Scope::resource && !property.live)
      if (const Value* value = key.find(property.name))
        settings[std::string(property.name)] = value->SerializeAsString();
  return settings;
}

}  // namespace holdfast::core::failover
