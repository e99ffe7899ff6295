#include <set>

#include "base/text/shell_word.h"
#include "core/commands/planner.h"
#include "core/failover/placement/policy.h"
#include "model/condition/holds.h"
#include "model/properties/fields.h"
#include "model/relations/parallel.h"
#include "model/state/retries.h"
#include "model/state/supervised.h"

namespace holdfast::core {

// The groups must exist, and must not form a cycle.
Status Planner::set_group_dependencies(const std::vector<std::string>& names) {
  std::set<std::string> seen;
  for (const auto& name : names) {
    if (!seen.insert(name).second)
      return refuse(ErrorCode::invalid_argument, fmt::format("Dependencies lists '{}' twice", name));
    if (name == object_) return refuse(ErrorCode::invalid_argument, "a group cannot depend on itself");
    RETURN_IF_ERROR(need_group(name));
    if (failover::is_instance(tree_, name))
      return refuse(ErrorCode::invalid_argument, fmt::format("Dependencies lists the instance '{}'", name),
                    fmt::format("Name the parallel group '{}'", failover::definition_name(name)));
  }
  if (auto cycle = lookup_.in_batch() ? "" : group_cycle(tree_, object_, names); !cycle.empty())
    return refuse(ErrorCode::invalid_argument, fmt::format("the dependencies would form a cycle: {}", cycle),
                  "Remove one of these dependencies");
  change_structure();
  put(group_path(object_), group::Dependencies, names);
  return {};
}

Status Planner::group_create() {
  RETURN_IF_ERROR(check_new_object_name("groups"));
  std::string key = group_path(object_);
  change_structure();
  edit_.require_absent(key);
  edit_.create(key).set(key, group::Owner, uint64_t{0});
  // Disk keys contain the generation, so a new group continues above all deleted groups.
  rely_on("cluster", cluster::GenerationFloor);
  edit_.set(key, group::Generation, tree_.get("cluster", cluster::GenerationFloor));
  HOLDFAST_TRY(bool wanted, flag(group::PersistentState, true));
  edit_.set(key, group::PersistentState, uint64_t{wanted});
  for (const auto& p : command_.properties()) {
    if (p.name() == group::PersistentState) continue;
    if (p.name() == group::PreferredOwners) RETURN_IF_ERROR(check_node_names(p.name(), items_of(p)));
    if (p.name() == group::Dependencies) {
      RETURN_IF_ERROR(set_group_dependencies(items_of(p)));
      continue;
    }
    RETURN_IF_ERROR(set_property(Scope::group, {}, key, p));
  }
  check_failback_window(key);
  return {};
}

Status Planner::group_delete() {
  RETURN_IF_ERROR(only_properties({}));
  RETURN_IF_ERROR(need_group(object_));
  std::string key = group_path(object_);
  auto resources = tree_.resources_of(object_);
  if (!resources.empty() && context_.complete && !is_repeated_)
    return refuse(ErrorCode::busy,
                  fmt::format("the resources {} still belong to the group", quoted_list(resources)),
                  "Keep the group, or remove its resources from the configuration too");
  if (!resources.empty() && !command_.force())
    return refuse(ErrorCode::busy,
                  fmt::format("the group still has the resources {}", quoted_list(resources)),
                  "Delete the resources first, or add --force to delete them too");
  change_structure();
  for (const auto name : Names{group::Owner, group::Generation, group::MoveTo}) rely_on(key, name);
  for (const auto& resource : resources) {
    auto state = effective_resource_state(tree_, context_.members, resource);
    // Even --force cannot allow this, because the cluster would lose track of a running resource and of its
    // reservation key.
    if (state != ResourceState::offline && state != ResourceState::failed)
      return refuse(
          ErrorCode::busy, fmt::format("resource '{}' is {}", resource, std::string(to_string(state))),
          fmt::format("Take the group offline first: holdfast group offline {}", shell_word(object_)));
    RETURN_IF_ERROR(ended_everywhere(resource));
    for (const auto name : Names{resource::State, resource::StateGeneration})
      rely_on(resource_path(resource), name);
  }
  bool wanted = !resources.empty() && tree_.number(key, group::PersistentState);
  if (wanted && !tree_.get(key, group::Failed))
    return refuse(
        ErrorCode::busy, "the group is set to be online and may start at any moment",
        fmt::format("Take the group offline first: holdfast group offline {}", shell_word(object_)));
  rely_on(key, group::PersistentState);
  rely_on(key, group::Failed);
  uint64_t counter = tree_.get(key, group::Generation);
  for (const auto& resource : resources) {
    counter = std::max(counter, key_counter(resource));
    say_that_disk_stays_reserved(resource);
    edit_.remove(resource_path(resource));
  }
  for (const auto& other :
       context_.complete ? std::vector<std::string>{} : lookup_.maybe_after_group(object_)) {
    auto before = tree_.get(group_path(other), group::Dependencies);
    if (std::erase(before, object_) != 0) edit_.set(group_path(other), group::Dependencies, before);
  }
  RETURN_IF_ERROR(remove_relations_to_group());
  edit_.remove(key);
  raise_generation_floor(counter);
  return {};
}

Status Planner::group_set() {
  RETURN_IF_ERROR(need_group(object_));
  if (command_.properties().empty()) return refuse(ErrorCode::invalid_argument, "no property was given");
  std::string key = group_path(object_);
  edit_.require_key(key);
  for (const auto& p : command_.properties()) {
    if (p.name() == group::PreferredOwners) {
      RETURN_IF_ERROR(check_node_names(p.name(), items_of(p)));
      change_structure();
    }
    if (p.name() == group::Dependencies) {
      RETURN_IF_ERROR(set_group_dependencies(p.unset() ? std::vector<std::string>() : items_of(p)));
      continue;
    }
    // Only the owner of a follower notes that it has run.
    if (p.name() == group::SameNodeAs && tree_.get(key, group::SameNodeAs).empty() &&
        effective_group_state(tree_, context_.members, object_) == GroupState::online)
      put(key, group::HasRun, true);
    RETURN_IF_ERROR(set_property(Scope::group, {}, key, p));
  }
  check_failback_window(key);
  return set_parallel();
}

// A risk of the target only warns, because the group can come back.
Status Planner::accept_move(const Situation& now, const std::string& group, const NodeRecord& target) {
  const failover::GroupFacts facts = failover::read_group(tree_, group);
  if (const auto own = own_risk(now, facts, Departure::drain);
      own && own->certainty == Risk::Certainty::known) {
    if (!command_.force())
      return refuse(ErrorCode::busy, own->text, "Correct that. To move the group anyway, add --force");
    add_warning(own->text);
  }
  const auto risks = Standbys(now).risks_of(facts);
  if (const auto risk = risks.find(target.id);
      risk != risks.end() && risk->second.certainty == Risk::Certainty::known)
    add_warning(fmt::format("node '{}' {}", target.name, risk->second.text));
  return {};
}

Status Planner::start_move(const std::string& group, const NodeRecord& target) {
  std::string key = group_path(group);
  const Situation now = situation();
  const auto resources = tree_.resources_of(group);
  RETURN_IF_ERROR(check_can_stop(resources));
  Admission admission = admit(now, {MoveKind::command, group, {}, target.id});
  if (!admission && command_.force()) {
    admission = admit(now, {MoveKind::command, group, {}, target.id, true});
    put(key, group::ForcedGeneration, tree_.get(key, group::Generation) + 1);
  }
  if (!admission) {
    const auto able = now.snapshot().able(group, resources);
    return refuse(ErrorCode::busy, admission.text,
                  !admission.hint.empty() ? admission.hint
                  : able.empty()
                      ? fmt::format("Show why no node can take the group with: holdfast why group {}",
                                    shell_word(object_))
                      : fmt::format("Choose one of: {}", quoted_list(able)));
  }
  RETURN_IF_ERROR(accept_move(now, group, target));
  uint64_t under_way = tree_.get(key, group::MoveTo);
  if (under_way && under_way != target.id.value && !command_.force())
    return refuse(ErrorCode::busy,
                  fmt::format("the group is being moved to '{}'", node_name(tree_, NodeId{under_way})),
                  "Wait for that move, or add --force");
  for (const auto name : Names{group::Owner, group::Generation, group::MoveTo}) rely_on(key, name);
  for (const auto name : Names{node::Name, node::Paused, node::Draining, node::Stopping})
    rely_on(target.key, name);
  put(key, group::MoveTo, target.id.value);
  drop(key, group::MoveReason);
  failover::forget_failed_move(tree_, group, &edit_);
  for (const auto& follower : now.relations().of(group).followers)
    failover::forget_failed_move(tree_, follower, &edit_);
  note_moves(now, {{group, target.id}});
  return {};
}

// The administrator's choice of a node ends the wait for a preferred owner, and cancels a pending failback.
void Planner::keep_chosen_node(const std::string& key) {
  for (const auto name :
       Names{group::FailbackTo, group::FailbackNodes, group::ColdStartSince, group::ColdStartGeneration}) {
    rely_on(key, name);
    drop(key, name);
  }
}

bool Planner::needs_another_owner(NodeId owner) const {
  const auto resources = tree_.resources_of(object_);
  return !context_.members.contains(owner) ||
         (failover::is_stopped(tree_, resources, context_.members) &&
          !failover::permission_to_start(tree_, resources, owner, context_.wall_time_ms).ok());
}

void Planner::check_failback_window(const std::string& key) {
  if (const auto warning = failover::failback_window_warning(object_, edited(key)); !warning.empty())
    add_remark("Warning: " + warning);
}

// A resource that waits for a restore would start with the files that its node happens to have.
void Planner::follow_group(const std::string& resource) {
  if (const HoldText hold = describe_hold(tree_, resource); !hold.cause.empty())
    add_remark(hold.cause + ". " + hold.next);
  if (!tree_.get(resource_path(resource), resource::AwaitsFiles)) return want_online(resource, std::nullopt);
  add_remark(fmt::format("resource '{}' stays offline until you repeat the interrupted restore", resource));
}

// An administrator's command ends the outage, so that the next failure gets all retries.
void Planner::clear_group_failure(const std::string& group) {
  const std::string key = group_path(group);
  if (tree_.get(key, group::Failed)) drop(key, group::Reason);
  for (const auto name : Names{group::Failed, group::Repair}) drop(key, name);
  failover::Outage(tree_, group).end(&edit_);
}

Status Planner::group_online() {
  RETURN_IF_ERROR(only_properties({}));
  RETURN_IF_ERROR(need_group(object_));
  std::string key = group_path(object_);
  edit_.require_key(key);
  NodeId owner{tree_.get(key, group::Owner)};
  if (!command_.target().empty()) {
    HOLDFAST_TRY(NodeRecord target, need_node(command_.target()));
    if (target.id != owner) RETURN_IF_ERROR(start_move(object_, target));
    keep_chosen_node(key);
  } else if (!failover::is_parallel(tree_, object_) && needs_another_owner(owner) &&
             situation().snapshot().able(object_, tree_.resources_of(object_)).empty()) {
    if (const std::string leader = failover::leader_of(tree_, object_);
        leader != object_ && !command_.force())
      return refuse(
          ErrorCode::busy,
          fmt::format("no running node can own the group together with group '{}' (SameNodeAs)", leader),
          fmt::format("Check PossibleOwners, or move both groups with: holdfast group move {}",
                      shell_word(leader)));
    if (!command_.force())
      return refuse(ErrorCode::busy, "no running node can own the group",
                    "Check PossibleOwners and paused nodes. With --force, the group starts as soon as a node "
                    "is available");
    plan_.remark = "no running node can own the group yet. It starts as soon as a node is available";
  }
  if (!lookup_.in_batch() && !is_repeated_) {
    const Situation now = situation();
    NodeId node = command_.target().empty() ? owner : find_node(tree_, command_.target())->id;
    if (!context_.members.contains(node)) node = admit(now, {MoveKind::takeover, object_}).to;
    note_displaced(now, object_, node);
  }
  put(key, group::PersistentState, 1);
  clear_group_failure(object_);
  for (const auto name : Names{group::FailoverCount, group::FailoverSince, group::Reason, group::FailedOn})
    drop(key, name);
  auto resources = tree_.resources_of(object_);
  for (const auto& resource : resources) {
    edit_.require_key(resource_path(resource));
    follow_group(resource);
    drop(resource_path(resource), resource::RestartRequest);
    forget_failure(resource);
  }
  if (resources.empty()) plan_.remark = "the group has no resources: there is nothing to bring online";
  if (tree_.get("cluster", cluster::Maintenance) || tree_.get(key, group::Maintenance))
    plan_.remark = "the group is in maintenance, and starts when the maintenance ends";
  wait_for(Wait::Kind::group_online, object_,
           command_.target().empty() ? NodeId() : find_node(tree_, command_.target())->id);
  return check_required_groups();
}

Status Planner::group_offline() {
  RETURN_IF_ERROR(only_properties({}));
  RETURN_IF_ERROR(need_group(object_));
  std::string key = group_path(object_);
  edit_.require_key(key);
  RETURN_IF_ERROR(check_can_stop(tree_.resources_of(object_)));
  put(key, group::PersistentState, 0);
  clear_group_failure(object_);
  if (const NodeId to{tree_.get(key, group::MoveTo)}; !to.is_none())
    put(key, group::Reason,
        fmt::format("the move to '{}' was cancelled by 'group offline'", node_name(tree_, to)));
  for (const auto name : Names{group::MoveTo, group::ForcedGeneration}) drop(key, name);
  if (tree_.get(key, group::OwnerCauseGeneration) > tree_.get(key, group::Generation))
    drop(key, group::OwnerCauseGeneration);
  for (const auto& resource : tree_.resources_of(object_)) {
    edit_.require_key(resource_path(resource));
    follow_group(resource);
    request_report_if_starting(resource);
  }
  note_dependents(object_, false);
  wait_for(Wait::Kind::group_offline, object_);
  return {};
}

Status Planner::group_move() {
  RETURN_IF_ERROR(only_properties({}));
  RETURN_IF_ERROR(need_group(object_));
  std::string key = group_path(object_);
  NodeId owner{tree_.get(key, group::Owner)};
  NodeId to;
  if (command_.target().empty()) {
    const auto placement =
        place(situation().snapshot().joint_question(object_, PlacementCause::manual, NodeSet::of(owner)));
    to = placement.chosen;
    if (to.is_none())
      return refuse(ErrorCode::busy, placement.text(),
                    fmt::format("Show the reasons with: holdfast why group {}", shell_word(object_)));
  } else {
    HOLDFAST_TRY(NodeRecord target, need_node(command_.target()));
    to = target.id;
  }
  if (to == owner && !tree_.find_value(key, group::MoveTo)) {
    plan_.remark = "the group is already there";
  } else {
    RETURN_IF_ERROR(start_move(object_, *find_node(tree_, std::to_string(to.value))));
    // The scheduler must still know which resources had failed before the move.
    if (failover::read_group(tree_, object_).failed_resources.empty()) drop(key, group::Failed);
    drop(key, group::Repair);
  }
  keep_chosen_node(key);
  if (failover::is_running(tree_, object_, context_.members)) plan_.wait.others.push_back(object_);
  wait_for(Wait::Kind::group_owner, object_, to);
  return {};
}

}  // namespace holdfast::core
