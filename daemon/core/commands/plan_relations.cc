// The part of the plans that concerns related groups and parallel groups.
#include "base/text/shell_word.h"
#include "core/commands/planner.h"
#include "core/failover/placement/policy.h"
#include "core/failover/placement/relation_state.h"
#include "model/properties/fields.h"
#include "model/relations/parallel.h"
#include "model/schema/relation_rules.h"

namespace holdfast::core {
namespace {

using Command = api::Command;

bool is_verb(const Command& command, std::initializer_list<Command::Verb> verbs) {
  return is_in(command.verb(), verbs);
}

// Returns the group that a command concerns, directly or through a resource, or an empty string.
std::string group_of(const Tree& tree, const Command& command) {
  std::string object = command.object();
  if (is_verb(command, {Command::GROUP_DELETE, Command::GROUP_SET, Command::GROUP_ONLINE,
                        Command::GROUP_OFFLINE, Command::GROUP_MOVE, Command::GROUP_RESTART}))
    return object;
  if (command.verb() == Command::RESOURCE_CREATE) {
    const auto given =
        std::ranges::find_if(command.properties(), [](const auto& p) { return p.name() == resource::Group; });
    return given == command.properties().end() ? "" : given->value();
  }
  if (command.verb() == Command::CLUSTER_MAINTENANCE) {
    const bool is_group = object.starts_with("group:");
    object.erase(0, object.find(':') + 1);
    if (is_group) return object;
  } else if (!is_verb(command, {Command::RESOURCE_DELETE, Command::RESOURCE_SET, Command::RESOURCE_ONLINE,
                                Command::RESOURCE_OFFLINE, Command::RESOURCE_MOVE, Command::RESOURCE_FAIL,
                                Command::RESOURCE_RESTART, Command::RESOURCE_FEEDBACK})) {
    return {};
  }
  return tree.get(resource_path(object), resource::Group);
}

}  // namespace

// Runs `plan_verb`, and repeats a command for a parallel group on each of its instances.
Status Planner::plan_with_relations(Status (Planner::*plan_verb)()) {
  if (is_repeated_) return (this->*plan_verb)();
  const std::string group = group_of(tree_, command_);
  RETURN_IF_ERROR(check_parallel_use(group));
  const bool parallel = failover::is_parallel(tree_, group);
  const bool restarts = is_verb(command_, {Command::GROUP_RESTART, Command::RESOURCE_RESTART});
  if (!parallel || !restarts) RETURN_IF_ERROR((this->*plan_verb)());
  if (!is_verb(command_, {Command::GROUP_CREATE, Command::GROUP_SET, Command::RESOURCE_CREATE,
                          Command::RESOURCE_SET, Command::RESOURCE_MOVE}))
    return parallel ? repeat_for_instances(group, restarts) : Status();

  const bool sets_relation = std::ranges::any_of(command_.properties(), [&](const auto& p) {
    return is_verb(command_, {Command::GROUP_CREATE, Command::GROUP_SET}) &&
           (failover::is_relation_property(p.name()) ||
            (p.name() == group::AntiAffinityClassNames && failover::Relations(tree_).contains(object_)));
  });
  if (edit_.empty()) return {};
  if (sets_relation || parallel) change_structure();
  // A batch is checked once, at its end.
  if (lookup_.in_batch() || !structure_changed_ || (!sets_relation && failover::Relations(tree_).empty()))
    return {};
  Tree after = tree_;
  after.apply(edit_.done(), Sequence{1}, Tree::NoticeDetail::nothing);
  if (const Status legal = check_relations(after); !legal) return refuse(legal.error());
  if (const Status legal = check_owner_conflicts(tree_, after); !legal) return refuse(legal.error());
  if (parallel) {
    for (const NodeId node : context_.members - objects::possible_owners(after, group))
      if (const auto instance = failover::instance_name(tree_, group, node); note_stopped(instance, false))
        note_dependents(instance, false);
  }
  if (failover::should_run(tree_, group) && !failover::should_run(after, group))
    note_dependents(group, false);
  if (!sets_relation || failover::is_stopped(tree_, tree_.resources_of(object_), context_.members)) return {};
  const failover::Relations relations(after);
  failover::RelationState state(after, relations, context_.members, context_.wall_time_ms);
  if (const auto& cause = state.stop_cause(object_)) {
    add_remark("the group stops now, because " + cause->text());
    note_dependents(object_, false);
  }
  return {};
}

Status Planner::check_parallel_use(const std::string& group) const {
  const bool moves_resource = command_.verb() == Command::RESOURCE_MOVE;
  for (const auto& name : {group, moves_resource ? command_.target() : group})
    if (moves_resource && (failover::is_parallel(tree_, name) || failover::is_instance(tree_, name)))
      return refuse(ErrorCode::invalid_argument, fmt::format("group '{}' is parallel", name),
                    "Delete the resource, and create it in the other group");
  const bool instance = failover::is_instance(tree_, group);
  if (!instance && !failover::is_parallel(tree_, group)) return {};
  const std::string definition = instance ? failover::definition_name(group) : group;
  if (command_.verb() == Command::GROUP_MOVE ||
      (command_.verb() == Command::GROUP_ONLINE && !command_.target().empty()))
    return refuse(ErrorCode::invalid_argument,
                  fmt::format("group '{}' is parallel, and runs on each of its possible owners", definition),
                  fmt::format("Start or stop one instance with: holdfast group online|offline {}",
                              shell_word(definition + "@NODE")));
  if (instance && is_verb(command_, {Command::GROUP_SET, Command::GROUP_DELETE, Command::RESOURCE_CREATE,
                                     Command::RESOURCE_SET, Command::RESOURCE_DELETE}))
    return refuse(ErrorCode::invalid_argument, fmt::format("'{}' is an instance of a parallel group", group),
                  fmt::format("Change group '{}' or its resources. The instances follow", definition));
  if (!instance && is_verb(command_, {Command::RESOURCE_FAIL, Command::RESOURCE_FEEDBACK}))
    return refuse(ErrorCode::invalid_argument, fmt::format("group '{}' is parallel", group),
                  fmt::format("Name the resource on one node: {}@NODE", object_));
  return {};
}

Status Planner::repeat_for_instances(const std::string& group, bool restarts) {
  bool any = false;
  for (const NodeId node : failover::instance_nodes(tree_, group)) {
    const std::string instance = failover::instance_name(tree_, group, node);
    Command command = command_;
    command.set_object(failover::instance_name(tree_, object_, node));
    // The definition may be newer than its copies.
    if (group_of(tree_, command) != instance) continue;
    if (restarts && context_.members.contains(node) && tree_.get(group_path(instance), group::Failed))
      plan_.wait.others.push_back(instance);  // The command must not succeed while it stays down.
    if (restarts && (!context_.members.contains(node) || !failover::should_run(tree_, instance))) continue;
    if (command.verb() == Command::GROUP_ONLINE) command.set_force(true);  // The node may be down.
    Planner planner(tree_, command, context_, lookup_);
    planner.is_repeated_ = true;
    HOLDFAST_TRY(CommandPlan plan, planner.plan());
    plan_.transaction.MergeFrom(plan.transaction);
    std::ranges::move(plan.wait.objects, std::back_inserter(plan_.wait.objects));
    std::ranges::move(plan.wait.others, std::back_inserter(plan_.wait.others));
    plan_.wait.excused.merge(plan.wait.excused);
    std::erase_if(plan.stopped, [&](const std::string& name) { return is_in(name, plan_.stopped); });
    std::ranges::move(plan.stopped, std::back_inserter(plan_.stopped));
    any = true;
  }
  if (restarts && !any)
    return refuse(ErrorCode::busy, fmt::format("no instance of group '{}' is running", group),
                  fmt::format("Start it with: holdfast group online {}", shell_word(group)));
  if (restarts) wait_for(Wait::Kind::restarted, group);
  // An instance that is created at the same time must not miss this command.
  if (!edit_.empty()) change_structure();
  return {};
}

Status Planner::set_parallel() {
  const std::string key = group_path(object_);
  if (edited(key).get(group::Parallel) == tree_.get(key, group::Parallel)) return {};
  if (!tree_.resources_of(object_).empty())
    return refuse(ErrorCode::busy, "Parallel cannot change while the group has resources",
                  "Create a new group, or delete the resources first");
  // A group that has only a PreviousOwner would count as evicted from that node.
  for (const auto name : Names{group::Owner, group::PreviousOwner, group::MoveTo}) {
    rely_on(key, name);
    drop(key, name);
  }
  return {};
}

// A batch must remove the relations itself, so that a file cannot name a group that it deletes.
Status Planner::remove_relations_to_group() {
  if (lookup_.in_batch() || is_repeated_) return {};
  for (const auto& other : tree_.children("groups")) {
    const std::string key = group_path(other);
    if (!failover::has_relations(tree_.key(key)) || failover::is_instance(tree_, other)) continue;
    std::string_view property;
    for (const auto& field : {group::Requires, group::ApartFrom, group::PreferApartFrom})
      if (auto names = tree_.get(key, field); std::erase(names, object_) != 0) {
        edit_.set(key, field, names);
        property = field;
      }
    if (tree_.get(key, group::SameNodeAs) == object_) {
      edit_.unset(key, group::SameNodeAs);
      property = group::SameNodeAs;
    }
    if (!property.empty() && !command_.force())
      return refuse(ErrorCode::busy, fmt::format("{} of group '{}' names the group", property, other),
                    "Remove the relation first, or add --force to remove it too");
    if (!property.empty())
      add_remark(fmt::format("Removed the group from {} of group '{}'", property, other));
  }
  return {};
}

Status Planner::check_required_groups() {
  const failover::Conditions conditions(tree_, context_.members);
  for (const auto& other : tree_.get(group_path(object_), group::Requires)) {
    using Kind = failover::Hindrance::Kind;
    const auto& down = conditions.of(other).down;
    if (!down || (down->kind != Kind::not_wanted && down->kind != Kind::failed)) continue;
    const std::string cause = fmt::format("the required group '{}' is offline or has failed", other);
    if (!command_.force())
      return refuse(ErrorCode::busy, cause,
                    fmt::format("Run: holdfast group online {}. With --force, this group starts after it",
                                shell_word(other)));
    add_remark(cause + ". This group starts after it");
    plan_.wait = {};
  }
  return {};
}

std::vector<std::string> Planner::running_dependents(const std::string& group) const {
  const bool is_instance = failover::is_instance(tree_, group);
  const std::string name = is_instance ? failover::definition_name(group) : group;
  auto groups = lookup_.maybe_after_group(name);
  std::erase_if(groups, [&](const std::string& other) {
    const Tree::Key& key = tree_.key(group_path(other));
    return !is_in(name, key.get(group::Requires)) || key.get(group::Parallel) ||
           (is_instance && key.get(group::Owner) != tree_.get(group_path(group), group::Owner)) ||
           !failover::is_running(tree_, other, context_.members);
  });
  return groups;
}

// What runs now must run again. In a group with a failure, that is not every resource.
void Planner::await_return(const std::string& group) {
  if (!command_.force()) plan_.wait.others.push_back(group);
  if (effective_group_state(tree_, context_.members, group) != GroupState::failed) return;
  for (const auto& name : tree_.resources_of(group))
    if (effective_resource_state(tree_, context_.members, name) != ResourceState::online)
      plan_.wait.excused.insert(name);
}

// A new resource with a mistake does not fail its group, so it must not fail a move either.
void Planner::excuse_new_resources() {
  Wait& wait = plan_.wait;
  for (const auto& groups : {wait.objects, wait.others, {wait.object}})
    for (const auto& group : groups)
      for (const auto& name : group.empty() ? std::vector<std::string>() : tree_.resources_of(group))
        if (failover::is_unproven(tree_, name) &&
            effective_resource_state(tree_, context_.members, name) != ResourceState::online)
          wait.excused.insert(name);
}

// Returns false if the group is noted already, or does not stop.
bool Planner::note_stopped(const std::string& group, bool returns) {
  if (is_in(group, plan_.stopped) || is_in(group, plan_.wait.objects) ||
      failover::cannot_be_stopped(tree_, group, context_.members) ||
      !failover::is_running(tree_, group, context_.members))
    return false;
  plan_.stopped.push_back(group);
  if (returns) await_return(group);
  return true;
}

void Planner::note_dependents(const std::string& group, bool returns) {
  for (const auto& other : running_dependents(group))
    if (note_stopped(other, returns)) note_dependents(other, returns);
}

void Planner::note_displaced(const Situation& now, const std::string& group, NodeId node) {
  const size_t known = plan_.stopped.size();
  for (const auto& other : now.relations().of(group).displaces) {
    if (now.snapshot().node_of(other) != node) continue;
    for (const auto& name : now.relations().unit_of(other))
      if (note_stopped(name, true)) note_dependents(name, true);
  }
  for (size_t i = known; i < plan_.stopped.size(); ++i) plan_.wait.displaced.insert(plan_.stopped[i]);
  plan_.wait.displaced_at_ms = context_.wall_time_ms;
}

// The first note of a group counts: a follower must run again, and a displaced dependent may stay offline.
void Planner::note_moves(const Situation& now, const std::map<std::string, NodeId>& destinations) {
  std::vector<std::pair<std::string, NodeId>> arriving;
  for (const auto& [group, to] : destinations) {
    if (now.conditions().takes_room(group)) arriving.emplace_back(group, to);
    for (const auto& follower : now.relations().of(group).followers)
      if (note_stopped(follower, true)) arriving.emplace_back(follower, to);
  }
  for (const auto& [group, to] : arriving) note_displaced(now, group, to);
  for (const auto& [group, to] : destinations) {
    note_dependents(group, true);
    for (const auto& follower : now.relations().of(group).followers) note_dependents(follower, true);
  }
}

}  // namespace holdfast::core
