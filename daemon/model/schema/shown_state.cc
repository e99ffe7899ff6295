#include "model/schema/shown_state.h"

#include "model/properties/fields.h"
#include "model/state/facts.h"
#include "model/state/storage_stack.h"
#include "proto/published.h"

namespace holdfast::core {

ShownResource shown_resource(const Tree& tree, NodeSet members, const std::string& resource) {
  const Tree::Key& key = tree.key(resource_path(resource));
  const Tree::Key& group = tree.key(group_path(key.get(resource::Group)));
  const bool is_current = key.get(resource::StateGeneration) == group.get(group::Generation);
  ShownResource shown{resource_state(tree, resource, members), is_current ? key.get(resource::Message) : ""};
  const auto published = key.get(resource::Published);
  const bool awaits_update = shown.state == ResourceState::online_pending &&
                             !published_value(published, published_name::update).empty();
  if (shown.state != ResourceState::online && !awaits_update) return shown;
  if (std::string failure = published_value(published, published_name::failed_check); !failure.empty())
    return {ResourceState::failed, std::move(failure)};
  // In maintenance, no start follows the package update.
  if (awaits_update && (key.get(resource::Maintenance) || group.get(group::Maintenance) ||
                        tree.get("cluster", cluster::Maintenance)))
    shown.state = ResourceState::offline;
  return shown;
}

GroupState shown_group_state(const Tree& tree, NodeSet members, const std::string& group,
                             const std::vector<std::string>& resources) {
  const GroupState stored = derive_group_state(tree, group, members, resources);
  if (stored == GroupState::offline || stored == GroupState::failed) return stored;
  bool has_stopped = false, is_pending = false, is_online = false;
  for (const auto& name : resources) {
    const ResourceState state = shown_resource(tree, members, name).state;
    if (state != ResourceState::online && failover::is_missing_half(tree, name)) continue;
    if (state != ResourceState::online && state != resource_state(tree, name, members)) {
      if (state == ResourceState::failed) return GroupState::failed;
      has_stopped = true;
    }
    is_pending =
        is_pending || state == ResourceState::online_pending || state == ResourceState::offline_pending;
    is_online = is_online || state == ResourceState::online;
  }
  if (!has_stopped || is_pending) return stored;
  return is_online ? GroupState::partial_online : GroupState::offline;
}

}  // namespace holdfast::core
