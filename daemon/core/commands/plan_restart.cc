// Commands that start resources beside a running or failed group. See model/state/supervised.h.
#include "base/text/shell_word.h"
#include "core/commands/planner.h"
#include "core/failover/placement/policy.h"
#include "core/failover/placement/relation_state.h"
#include "core/failover/placement/start_hindrance.h"
#include "model/condition/start_problem.h"
#include "model/properties/fields.h"
#include "model/state/storage_stack.h"

namespace holdfast::core {

Status Planner::resource_restart() {
  RETURN_IF_ERROR(need_resource(object_));
  if (!wanted_online(tree_, object_))
    return refuse(ErrorCode::busy, "the resource is offline",
                  fmt::format("Start it with: holdfast resource online {}", shell_word(object_)));
  return restart(tree_.get(resource_path(object_), resource::Group), connected_with(tree_, object_, false));
}

Status Planner::group_restart() {
  RETURN_IF_ERROR(need_group(object_));
  return restart(object_, tree_.resources_of(object_));
}

Status Planner::restart(const std::string& group, const std::vector<std::string>& resources) {
  RETURN_IF_ERROR(only_properties({}));
  const auto facts = failover::read_group(tree_, group);
  const auto in_order = failover::wanted_resources(tree_, facts);
  const std::set<std::string> wanted(in_order.begin(), in_order.end());
  if (facts.failed || !context_.members.contains(facts.owner) ||
      !failover::wanted_online(tree_, facts, resources))
    return refuse(ErrorCode::busy,
                  fmt::format("group '{}' {}", group, facts.failed ? "has failed" : "is not running"),
                  fmt::format("Start it with: holdfast group online {}", shell_word(group)));
  if (facts.maintenance || facts.moving() || facts.failover_wanted())
    return refuse(ErrorCode::busy,
                  fmt::format("group '{}' is {}", group, facts.maintenance ? "in maintenance" : "moving"),
                  fmt::format("Check it with: holdfast why group {}", shell_word(group)));
  if (!failover::supervises_changes(tree_, facts.owner))
    return refuse(ErrorCode::version,
                  fmt::format("node '{}' runs an earlier release", node_name(tree_, facts.owner)),
                  fmt::format("Run: holdfast group offline {0} && holdfast group online {0}", group));
  RETURN_IF_ERROR(check_can_stop(resources));
  // A request would stay until the next start, and keep a failure of that start from moving the group.
  const bool stays_stopped = failover::is_stopped(tree_, tree_.resources_of(group), context_.members) &&
                             (failover::Conditions(tree_, context_.members).required_down(group) ||
                              lasting_hindrance(tree_, group, context_.members).has_value());
  for (const auto& name : resources)
    if (is_in(physical_disk::Device.name, tree_.get(resource_path(name), resource::PendingChanges)))
      RETURN_IF_ERROR(check_keeps_a_copy(failover::mirror_of(tree_, name), {name}));
  note_dependents(group, true);
  // A failback can overtake the restart, and take the followers along.
  const failover::Relations relations(tree_);
  for (const auto& follower : relations.of(group).followers)
    if (!is_in(follower, plan_.stopped) && !failover::cannot_be_stopped(tree_, follower, context_.members) &&
        failover::runs_as_wanted(tree_, failover::read_group(tree_, follower), context_.members,
                                 context_.wall_time_ms))
      await_return(follower);
  for (const auto name : Names{group::Generation, group::MoveTo, group::Failed})
    rely_on(group_path(group), name);
  for (const auto& name : resources) {
    if (!wanted_online(tree_, name)) continue;
    plan_.wait.objects.push_back(name);
    // The request would outlast this command while a provider is offline, and stop the dependent groups later.
    if (stays_stopped || !wanted.contains(name)) continue;
    const std::string path = resource_path(name);
    // The problem may concern the old value of a changed property.
    if (const auto problem = start_problem_of(tree_, name);
        !problem.empty() && !command_.force() && tree_.get(path, resource::PendingChanges).empty() &&
        resource_state(tree_, name, context_.members) == ResourceState::online)
      return refuse(ErrorCode::busy, problem, "Correct that. To restart it anyway, add --force");
    // The sequence number of the key's last change differs for each request.
    const uint64_t version = tree_.key(path).newest_below;
    edit_.require_key(path).require_unchanged(path, Sequence{version});
    edit_.set(path, resource::RestartRequest, version + 1)
        .set(path, resource::RestartGeneration, facts.generation);
    forget_failure(name);
  }
  wait_for(Wait::Kind::restarted, group);
  return {};
}

// `resources` are the object of `resource online` and its dependencies. Returns false if the command must
// resume the whole group instead.
bool Planner::start_for_repair(const std::string& group, const std::vector<std::string>& resources) {
  const auto facts = failover::read_group(tree_, group);
  if (!facts.failed || facts.stuck() || !failover::supervises_changes(tree_, facts.owner)) return false;
  const auto has_failed = [&](const std::string& name) {
    // The states are lost when the owner restarts.
    return (is_in(name, facts.failed_resources) ||
            effective_resource_state(tree_, context_.members, name) == ResourceState::failed) &&
           !is_in(name, facts.repair);
  };
  if (std::ranges::any_of(resources, has_failed) ||
      std::ranges::none_of(connected_with(tree_, object_, false), has_failed))
    return false;
  begin_repair(group, resources);
  return true;
}

// During a repair, only `resources` and the resources that run already are allowed to run.
void Planner::begin_repair(const std::string& group, const std::vector<std::string>& resources) {
  auto repair = failover::read_group(tree_, group).repair;
  for (const auto& name : tree_.resources_of(group)) {
    const auto state = effective_resource_state(tree_, context_.members, name);
    if (!is_in(name, repair) &&
        (is_in(name, resources) || state == ResourceState::online || state == ResourceState::online_pending))
      repair.push_back(name);
  }
  const std::string path = group_path(group);
  for (const auto name : Names{group::Generation, group::Failed, group::FailedSince, group::Repair})
    rely_on(path, name);
  put(path, group::Repair, repair);
  put(path, group::RepairOf, tree_.get(path, group::FailedSince));
  add_remark(
      fmt::format("The failed group is now under repair, and is not retried. After the repair, run: holdfast "
                  "group online {}",
                  shell_word(group)));
}

// Finds the mistakes that the configuration alone shows.
Status Planner::check_can_start(const std::string& type) const {
  const Tree::Key parameters = edited(parameters_path(object_));
  for (const Property& property : all_properties())
    if (const std::string value = parameters.text(property.name);
        property.type == type && property.form == NameForm::path && !value.empty() && !value.starts_with('/'))
      return refuse(ErrorCode::invalid_argument,
                    fmt::format("{} is '{}', but must be an absolute path", property.name, value));
  const TypeTraits traits = traits_of(type);
  if (traits.needs.empty() || !parameters.text(traits.unless).empty()) return {};
  const auto wanted = split(traits.needs, ',');
  for (const auto& provider :
       failover::providers_named(edited(resource_path(object_)).get(resource::Dependencies)))
    if (const auto given = tree_.get(resource_path(provider), resource::Type);
        is_in(given, wanted) || !is_builtin_type(given))
      return {};
  return refuse(
      ErrorCode::invalid_argument,
      fmt::format("type {} cannot start without a dependency of type {}", type, join(wanted, " or ")),
      fmt::format("Add Dependencies=NAME{}{}, or add PersistentState=0 to create it offline",
                  traits.unless.empty() ? "" : " or set ", traits.unless));
}

}  // namespace holdfast::core
