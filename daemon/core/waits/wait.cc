#include "core/waits/wait.h"

#include "base/disk_identity.h"
#include "base/mirror_record.h"

#include "core/failover/placement/policy.h"
#include "core/failover/placement/start_hindrance.h"
#include "core/failover/scheduler/decision.h"
#include "model/condition/holds.h"
#include "model/fencing/resets.h"
#include "model/properties/fields.h"
#include "model/properties/property.h"
#include "model/relations/parallel.h"
#include "model/schema/objects.h"
#include "model/state/disks.h"
#include "model/state/left.h"
#include "model/state/node_maintenance.h"
#include "model/state/retries.h"
#include "model/state/storage_stack.h"
#include "model/state/supervised.h"
#include "proto/published.h"

namespace holdfast::core {
namespace {

using namespace objects;

WaitResult reached() {
  return {WaitResult::Kind::reached, {}};
}
WaitResult pending(std::string why) {
  return {WaitResult::Kind::pending, std::move(why)};
}
WaitResult failed(std::string why) {
  return {WaitResult::Kind::failed, std::move(why)};
}

bool at_rest(ResourceState state) {
  return state == ResourceState::offline || state == ResourceState::failed;
}

// Paths and device names differ between nodes, so a message names the node that it comes from.
std::string state_text(const Tree& tree, const std::string& resource, std::string_view state) {
  const Tree::Key& key = tree.key(resource_path(resource));
  const Tree::Key& group = tree.key(group_path(key.get(resource::Group)));
  const bool current = key.get(resource::StateGeneration) == group.get(group::Generation);
  const NodeId owner{group.get(group::Owner)};
  return with_reason(fmt::format("resource '{}' {}{}", resource, state,
                                 owner.is_none() ? "" : " on " + node_name(tree, owner)),
                     current ? key.get(resource::Message) : "");
}

bool failed_to_stop(const Tree& tree, const std::string& resource) {
  return failover::read_group(tree, tree.get(resource_path(resource), resource::Group)).stuck() ||
         !failover::read_left(tree, resource).empty();
}

WaitResult resource_online(const Tree& tree, NodeSet members, const std::string& name) {
  std::string key = resource_path(name);
  if (!tree.exists(key)) return failed(fmt::format("resource '{}' was deleted", name));
  auto state = effective_resource_state(tree, members, name);
  if (state == ResourceState::online) {
    const auto problem = published_value(tree.get(key, resource::Published), published_name::failed_check);
    return problem.empty()
               ? reached()
               : failed(fmt::format("resource '{}' has failed in maintenance: {}", name, problem));
  }
  if (const HoldText hold = describe_hold(tree, name);
      !hold.cause.empty() &&
      (failover::is_held(tree.key(key)) || !members.contains(node_with_files(tree, name))))
    return failed(hold.cause + ". " + hold.next);
  if (!wanted_online(tree, name))
    return failed(fmt::format("resource '{}' was taken offline by another command", name));
  std::string group = tree.get(key, resource::Group);
  const auto facts = failover::read_group(tree, group);
  const auto is_kept_down = [&](const std::string& other) {
    return failover::is_kept_down(tree, facts, other);
  };
  if (facts.failed && (is_kept_down(name) || std::ranges::any_of(providers_of(tree, name), is_kept_down)))
    return failed(with_reason("group '" + group + "' failed", tree.get(group_path(group), group::Reason)));
  if (auto question = disk_question(tree, name); !question.empty()) return failed(question);
  // Only lasting bans count, because a veto with an end may be over within the wait.
  const NodeId owner{tree.get(group_path(group), group::Owner)};
  if (const auto permission = failover::permission_to_start(tree, name, owner, UINT64_MAX - 1);
      !permission.ok() && state == ResourceState::offline &&
      tree.get(group_path(group), group::MoveTo) == 0 &&
      derive_group_state(tree, group, members) == GroupState::partial_online)
    return failed(fmt::format("node '{}' {}. Move the group: holdfast group move {}", node_name(tree, owner),
                              permission.text(), group));
  if (state == ResourceState::failed && !facts.moving() &&
      !failover::failure_moves_group(tree, facts, failover::read_resource(tree, name)))
    return failed(state_text(tree, name, "failed"));
  return pending(state_text(tree, name, fmt::format("is {}", to_string(state))));
}

WaitResult resource_offline(const Tree& tree, NodeSet members, const std::string& name) {
  std::string key = resource_path(name);
  if (!tree.exists(key)) return reached();
  auto state = effective_resource_state(tree, members, name);
  if (state == ResourceState::failed && failed_to_stop(tree, name))
    return failed(state_text(tree, name, "may still be running"));
  const Tree::Key& group = tree.key(group_path(tree.get(key, resource::Group)));
  if (const NodeId owner{group.get(group::Owner)}; !members.contains(owner)) {
    for (const auto& note : failover::read_left(tree, name))
      if (!failover::guarded(tree, failover::read_resource(tree, name)))
        return failed(failover::left_text(tree, members, name, note));
    if (auto wait = reset_wait_text(tree, tree.get(key, resource::Group)); !wait.empty())
      return pending(std::move(wait));
  }
  if (group.get(group::ReportRequested) && members.contains(NodeId{group.get(group::Owner)}))
    return pending(fmt::format("the owner has not reported the state of resource '{}' yet", name));
  if (at_rest(state)) return reached();
  if (wanted_online(tree, name))
    return failed(fmt::format("resource '{}' was brought online by another command", name));
  return pending(state_text(tree, name, fmt::format("is {}", to_string(state))));
}

WaitResult group_online(const Tree& tree, NodeSet members, const std::string& name) {
  std::string key = group_path(name);
  if (!tree.exists(key)) return failed(fmt::format("group '{}' was deleted", name));
  if (!tree.number(key, group::PersistentState))
    return failed(fmt::format("group '{}' was taken offline by another command", name));
  if (tree.get(key, group::Failed))
    return failed(with_reason("group '" + name + "' failed", tree.get(key, group::Reason)));
  if (const auto cause = lasting_hindrance(tree, name, members))
    return failed(fmt::format("group '{}' cannot start: {}", name, cause->text()));
  auto out = reached();
  for (const auto& resource : tree.resources_of(name)) {
    if (!wished_online(tree, resource) || failover::is_missing_half(tree, resource)) continue;
    auto verdict = resource_online(tree, members, resource);
    // A dependent of a permanently failed resource would stay pending forever.
    if (verdict.kind == WaitResult::Kind::failed) return verdict;
    if (out.kind == WaitResult::Kind::reached) out = verdict;
  }
  // The reason of the group is more useful than the state of its first resource.
  if (out.kind == WaitResult::Kind::pending && !members.contains(NodeId{tree.get(key, group::Owner)}))
    return pending(
        with_reason(fmt::format("group '{}' has no owner that is up", name), tree.get(key, group::Reason)));
  return out;
}

WaitResult group_offline(const Tree& tree, NodeSet members, const std::string& name) {
  if (!tree.exists(group_path(name))) return reached();
  if (tree.number(group_path(name), group::PersistentState))
    return failed(fmt::format("group '{}' was brought online by another command", name));
  for (const auto& resource : tree.resources_of(name)) {
    auto verdict = resource_offline(tree, members, resource);
    if (verdict.kind != WaitResult::Kind::reached) return verdict;
  }
  return reached();
}

// After a move: the resources that ran before run again.
WaitResult group_runs(const Tree& tree, NodeSet members, const Wait& wait, const std::string& name) {
  if (tree.get(group_path(name), group::MoveTo) != 0)
    return pending(fmt::format("group '{}' is moving", name));
  auto out = reached();
  for (const auto& resource : failover::wanted_resources(tree, failover::read_group(tree, name))) {
    if (failover::is_missing_half(tree, resource) || wait.excused.contains(resource)) continue;
    auto verdict = resource_online(tree, members, resource);
    if (verdict.kind == WaitResult::Kind::failed) return verdict;
    if (verdict.kind == WaitResult::Kind::pending && out.kind == WaitResult::Kind::reached) out = verdict;
  }
  // A group that its relations keep offline did not run before the move either.
  if (out.kind == WaitResult::Kind::pending && lasting_hindrance(tree, name, members).has_value())
    return reached();
  return out;
}

// True if the group runs nothing and has no node, given the vetoes at `wall_ms`.
bool is_stranded(const Tree& tree, NodeSet members, const std::string& name, uint64_t wall_ms) {
  if (failover::is_running(tree, name, members)) return false;
  // If such a veto names the present owner, the group may have got that node after the veto expired.
  const NodeId owner = failover::read_group(tree, name).owner;
  return failover::permission_to_start(tree, tree.resources_of(name), owner, wall_ms).ok()
             ? lasting_hindrance(tree, name, members, wall_ms).has_value()
             : lasting_hindrance(tree, name, members).has_value();
}

// Reports a failure only when no other group is under way.
WaitResult others_run(const Tree& tree, NodeSet members, const Wait& wait) {
  auto out = reached();
  for (const auto& name : wait.others) {
    if (wait.displaced.contains(name) && is_stranded(tree, members, name, wait.displaced_at_ms)) continue;
    const auto group = failover::read_group(tree, name);
    WaitResult result = group_runs(tree, members, wait, name);
    const bool is_stopped = failover::is_stopped(tree, tree.resources_of(name), members);
    if (const auto cause = is_stopped ? lasting_hindrance(tree, name, members) : std::nullopt)
      result = failed(fmt::format("group '{}' does not run again: {}", name, cause->text()));
    else if (group.exists && group.owner != failover::read_group(tree, failover::leader_of(tree, name)).owner)
      result = pending(fmt::format("group '{}' has not followed yet", name));
    if (result.kind == WaitResult::Kind::pending) return result;
    if (result.kind == WaitResult::Kind::failed) out = result;
  }
  return out;
}

WaitResult all_run(const Tree& tree, NodeSet members, const Wait& wait, const std::string& name) {
  const WaitResult first = group_runs(tree, members, wait, name);
  return first.kind == WaitResult::Kind::reached ? others_run(tree, members, wait) : first;
}

// The answer waits for the return, so that it can say where the group is.
WaitResult failed_move(const Tree& tree, NodeSet members, const Wait& wait, const std::string& name) {
  const Tree::Key& key = tree.key(group_path(name));
  const WaitResult now = all_run(tree, members, wait, name);
  const std::string outcome =
      now.kind == WaitResult::Kind::reached
          ? fmt::format("the group runs on {}", node_name(tree, NodeId{key.get(group::Owner)}))
          : now.why;
  const std::string text = fmt::format("group '{}' {}; {}", name, key.get(group::MoveFailure), outcome);
  return now.kind == WaitResult::Kind::pending ? pending(text) : failed(text);
}

// The move was cancelled, or its failure is no longer on record. The group may have stopped for the move, so
// the answer waits for its start.
WaitResult abandoned_move(const Tree& tree, NodeSet members, Wait wait) {
  const auto group = failover::read_group(tree, wait.object);
  const std::string text =
      with_reason(fmt::format("group '{}' stays on {}", group.name, node_name(tree, group.owner)),
                  tree.get(group_path(group.name), group::Reason));
  if (group.maintenance || group.owner.is_none()) return failed(text);
  if (!members.contains(group.owner))
    return failed(fmt::format("{}; node '{}' is down", text, node_name(tree, group.owner)));
  // Only the working resources of a Failed group start again.
  for (const auto& name : tree.resources_of(group.name))
    if (group.failed && resource_online(tree, members, name).kind == WaitResult::Kind::failed)
      wait.excused.insert(name);
  const WaitResult now = all_run(tree, members, wait, group.name);
  if (now.kind == WaitResult::Kind::reached) return failed(text);
  return {now.kind, fmt::format("{}; {}", text, now.why)};
}

// Skips the groups that have not left the node. Reports a failure only when no other group is under way.
WaitResult groups_run_elsewhere(const Tree& tree, NodeSet members, const Wait& wait) {
  auto out = reached();
  for (const auto& name : wait.objects) {
    const auto group = failover::read_group(tree, name);
    if (group.owner == wait.node && group.move_failed_on.empty() && !group.moving()) continue;
    auto verdict = group.owner == wait.node && !group.moving() ? failed_move(tree, members, wait, name)
                                                               : group_runs(tree, members, wait, name);
    if (verdict.kind == WaitResult::Kind::pending) return verdict;
    if (verdict.kind == WaitResult::Kind::failed) out = verdict;
  }
  return out;
}

WaitResult restarted(const Tree& tree, NodeSet members, const Wait& wait) {
  const auto wanted = failover::wanted_resources(tree, failover::read_group(tree, wait.object));
  const std::set<std::string> asked(wait.objects.begin(), wait.objects.end());
  auto out = failed("the resources are offline, or depend on a resource that is offline");
  for (const auto& name : wanted) {
    if (!asked.contains(name) || (asked.size() > 1 && failover::is_missing_half(tree, name))) continue;
    out = resource_online(tree, members, name);
    const Tree::Key& key = tree.key(resource_path(name));
    if (const uint64_t request = failover::restart_request(tree, key);
        out.kind == WaitResult::Kind::reached && request != 0 && request != key.get(resource::RestartDone))
      out = pending(state_text(tree, name, "is restarting"));
    if (out.kind != WaitResult::Kind::reached) break;
  }
  return out;
}

WaitResult group_owner(const Tree& tree, NodeSet members, const Wait& wait) {
  const std::string& name = wait.object;
  const NodeId node = wait.node;
  std::string key = group_path(name);
  if (!tree.exists(key)) return failed(fmt::format("group '{}' was deleted", name));
  NodeId owner{tree.get(key, group::Owner)};
  const Value* move_to = tree.find_value(key, group::MoveTo);
  if (NodeSet(tree.get(key, group::MoveFailedOn)).contains(node) && (move_to || owner != node))
    return failed_move(tree, members, wait, name);
  if (move_to && NodeId{move_to->number()} != node && tree.find_value(key, group::MoveReason))
    return failed(tree.get(key, group::MoveReason));
  if (move_to && NodeId{move_to->number()} != node)
    return failed(fmt::format("group '{}' is being moved to {} by another command", name,
                              node_name(tree, NodeId{move_to->number()})));
  if (owner != node && !move_to) return abandoned_move(tree, members, wait);
  if (owner != node) {
    if (!members.contains(node)) return pending(fmt::format("node '{}' went down", node_name(tree, node)));
    return pending(fmt::format("group '{}' is still on {}", name, node_name(tree, owner)));
  }
  return move_to ? pending("the move is being finished") : group_runs(tree, members, wait, name);
}

// A stopped group that no other node takes blocks nothing.
WaitResult node_empty(const Tree& tree, NodeSet members, NodeId node) {
  const Situation now({tree, members});
  const bool drains = tree.get(node_path(node), node::Draining) || tree.get(node_path(node), node::Stopping);
  std::string owned;
  for (const auto& name : tree.children("groups")) {
    const auto group = failover::read_group(tree, name);
    if (group.owner != node || failover::is_instance(tree, name)) continue;
    if (!drains || group.moving() || failover::is_running(tree, name, members) ||
        !decide(now, name).destinations.empty())
      append_item(owned, ", ", "'" + name + "'");
  }
  if (owned.empty()) return reached();
  std::string text = fmt::format("node '{}' still owns {}", node_name(tree, node), owned);
  return drains ? pending(text) : failed(fmt::format("{} and is not being drained any more", text));
}

WaitResult maintenance_is(const Tree& tree, NodeSet members, NodeId node, bool wanted) {
  const std::string name = "node '" + node_name(tree, node) + "'";
  if (tree.find_value(node_path(node), node::MaintenanceAsked))
    return pending(fmt::format("{} has not answered yet", name));
  if (wanted && !members.contains(node)) return failed(name + " has left");
  if (in_maintenance(tree, node) == wanted) return reached();
  return failed(name + (wanted ? " is not in maintenance"
                               : fmt::format(" stays in maintenance {}", maintenance_end(tree, node))));
}

WaitResult all_offline(const Tree& tree, NodeSet members) {
  for (const auto& resource : tree.children("resources"))
    if (const auto state = effective_resource_state(tree, members, resource); !at_rest(state))
      return pending(fmt::format("resource '{}' is {}", resource, std::string(to_string(state))));
  for (const auto& resource : tree.children("resources"))
    if (auto result = resource_offline(tree, members, resource); result.kind == WaitResult::Kind::failed)
      return result;
  return reached();
}

// Returns the parallel group that the wait concerns, or an empty string.
std::string parallel_group_of(const Tree& tree, const Wait& wait) {
  const bool of_resource =
      wait.kind == Wait::Kind::resource_online || wait.kind == Wait::Kind::resource_offline;
  const std::string group = of_resource ? tree.get(resource_path(wait.object), resource::Group) : wait.object;
  return failover::is_parallel(tree, group) ? group : "";
}

// Waits for the instances on all members. Reports a failure only when no other instance is under way.
WaitResult judge_instances(const Tree& tree, NodeSet members, const Wait& wait, const std::string& group) {
  const bool starts = wait.kind == Wait::Kind::group_online || wait.kind == Wait::Kind::resource_online;
  const auto resources = tree.resources_of(group);
  if (resources.empty()) return reached();
  if (wait.kind == Wait::Kind::resource_online && (members & possible_owners(tree, group)).empty())
    return failed(fmt::format("no possible owner of the parallel group '{}' is running", group));
  auto out = reached();
  for (const NodeId node :
       members&(starts ? possible_owners(tree, group) : failover::instance_nodes(tree, group))) {
    const auto has_copy = [&](const std::string& name) {
      return tree.exists(resource_path(failover::instance_name(tree, name, node)));
    };
    if (starts && !std::ranges::all_of(resources, has_copy))
      return pending(with_reason(fmt::format("the instance on {} is being created", node_name(tree, node)),
                                 tree.get(group_path(group), group::Reason)));
    Wait local = wait;
    local.others.clear();
    local.object = failover::instance_name(tree, wait.object, node);
    const auto is_local = [&](const std::string& name) {
      return tree.get(resource_path(name), resource::Group) == local.object;
    };
    if (wait.kind == Wait::Kind::restarted && std::ranges::none_of(wait.objects, is_local)) continue;
    auto verdict = judge(tree, members, local);
    if (verdict.kind == WaitResult::Kind::pending) return verdict;
    if (verdict.kind == WaitResult::Kind::failed) out = verdict;
  }
  return out;
}

WaitResult judge_object(const Tree& tree, NodeSet members, const Wait& wait) {
  if (const std::string group = parallel_group_of(tree, wait); !group.empty())
    return judge_instances(tree, members, wait, group);
  switch (wait.kind) {
    case Wait::Kind::nothing:
      return reached();
    case Wait::Kind::group_online:
      if (auto result = wait.node.is_none() ? reached() : group_owner(tree, members, wait);
          result.kind != WaitResult::Kind::reached)
        return result;
      return group_online(tree, members, wait.object);
    case Wait::Kind::group_offline:
      return group_offline(tree, members, wait.object);
    case Wait::Kind::group_owner:
      return group_owner(tree, members, wait);
    case Wait::Kind::resource_online:
      if (const auto cause =
              lasting_hindrance(tree, tree.get(resource_path(wait.object), resource::Group), members))
        return failed(fmt::format("resource '{}' cannot start: {}", wait.object, cause->text()));
      if (const Tree::Key& key = tree.key(resource_path(wait.object));
          !wait.survivor.empty() && key.find(resource::SurvivorRequest) == nullptr &&
          !same_disk(MirrorRecord::parse(key.get(resource::Chosen)).forced, wait.survivor))
        return failed(with_reason(fmt::format("mirror '{}' has not started on disk {}, and keeps its record",
                                              wait.object, wait.survivor),
                                  key.get(resource::Message)));
      return resource_online(tree, members, wait.object);
    case Wait::Kind::resource_offline:
      return resource_offline(tree, members, wait.object);
    case Wait::Kind::node_empty:
      if (auto verdict = groups_run_elsewhere(tree, members, wait); verdict.kind != WaitResult::Kind::reached)
        return verdict;
      return node_empty(tree, members, wait.node);
    case Wait::Kind::restarted:
      return restarted(tree, members, wait);
    case Wait::Kind::node_gone:
      if (!members.contains(wait.node)) return groups_run_elsewhere(tree, members, wait);
      return pending(fmt::format("node '{}' is still a member", node_name(tree, wait.node)));
    case Wait::Kind::in_maintenance:
    case Wait::Kind::maintenance_over:
      return maintenance_is(tree, members, wait.node, wait.kind == Wait::Kind::in_maintenance);
    case Wait::Kind::all_offline:
      return all_offline(tree, members);
    case Wait::Kind::quorum_moved: {
      if (tree.find_value("cluster", cluster::QuorumMoveTo)) return pending("the quorum has not moved yet");
      std::string why = tree.get("cluster", cluster::QuorumMoveResult);
      return why.empty() ? reached() : failed(fmt::format("the quorum stays where it is: {}", why));
    }
    case Wait::Kind::quorum_replaced: {
      if (tree.find_value("cluster", cluster::QuorumReplaceBy))
        return pending("the new LUN is being prepared");
      if (tree.find_value("cluster", cluster::WantedWitnesses))
        return pending("the witnesses are being changed");
      std::string why = tree.get("cluster", cluster::QuorumReplaceProblem);
      return why.empty() ? reached() : failed(why);
    }
  }
  return failed("unknown kind of wait");
}

// Names the cause of a start that is pending, and ends the wait if only a command can help.
WaitResult with_hindrance(const Tree& tree, NodeSet members, const Wait& wait, WaitResult result) {
  using Kind = failover::Hindrance::Kind;
  const bool of_resource = wait.kind == Wait::Kind::resource_online;
  if (!of_resource && wait.kind != Wait::Kind::group_online && wait.kind != Wait::Kind::group_owner)
    return result;
  const std::string group = of_resource ? tree.get(resource_path(wait.object), resource::Group) : wait.object;
  if (failover::is_parallel(tree, group)) return result;
  const auto found = start_hindrance(Situation({tree, members, UINT64_MAX - 1}), group);
  if (!found) return result;
  const std::string postponed = ". The command takes effect when the maintenance ends";
  if (found->kind == Kind::moving && failover::read_group(tree, group).maintenance)
    return pending(result.why + postponed);
  if (!is_in(found->kind,
             std::array{Kind::cluster_maintenance, Kind::group_maintenance, Kind::resource_maintenance}))
    return found->kind == Kind::dependency || found->kind == Kind::required ? pending(found->text()) : result;
  // The maintenance of one resource delays only that resource and its dependents.
  if (found->kind == Kind::resource_maintenance && found->group == group &&
      (of_resource ? found->detail != wait.object && !is_in(found->detail, providers_of(tree, wait.object))
                   : wait.kind == Wait::Kind::group_owner && failover::read_group(tree, group).moving()))
    return result;
  return failed(found->text() + postponed);
}

}  // namespace

WaitResult judge(const Tree& tree, NodeSet members, const Wait& wait) {
  WaitResult own = judge_object(tree, members, wait);
  if (own.kind == WaitResult::Kind::pending) own = with_hindrance(tree, members, wait, std::move(own));
  return own.kind == WaitResult::Kind::reached ? others_run(tree, members, wait) : own;
}

}  // namespace holdfast::core
