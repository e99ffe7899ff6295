#include "model/condition/resource_condition.h"

#include "model/state/group_state.h"
#include "model/state/storage_stack.h"
#include "model/state/supervised.h"

namespace holdfast::core::failover {
namespace {

Run run_of(const Tree& tree, const GroupFacts& group, const std::string& resource, NodeSet members) {
  switch (resource_state(tree, resource, members)) {
    case ResourceState::online:
      return Run::online;
    case ResourceState::online_pending:
      return Run::starting;
    case ResourceState::offline_pending:
      return Run::stopping;
    case ResourceState::failed:
      return failure_moves_group(tree, group, read_resource(tree, resource)) ? Run::failed_with_group
                                                                             : Run::failed_in_place;
    case ResourceState::offline:
      break;
  }
  return Run::offline;
}

}  // namespace

ResourceCondition condition_of(const Tree& tree, const GroupFacts& group, const std::string& resource,
                               NodeSet members) {
  const Tree::Key& key = tree.key(resource_path(resource));
  const std::string type = key.get(resource::Type);
  return {.run = run_of(tree, group, resource, members),
          .has_restarted =
              key.get(resource::StateGeneration) == group.generation && key.get(resource::Restarts) != 0,
          .is_excused = is_unproven(tree, resource) || is_missing_half(tree, resource),
          .in_maintenance = key.get(resource::Maintenance),
          .may_fail_over = static_cast<RestartAction>(key.get(resource::RestartAction)) ==
                           RestartAction::restart_and_fail_over,
          .is_server = !is_storage(type) && !traits_of(type).is_address};
}

}  // namespace holdfast::core::failover
