#include "core/commands/wait.h"

#include "core/failover/placement/policy.h"
#include "model/properties/fields.h"
#include "model/properties/property.h"
#include "model/schema/objects.h"
#include "model/state/disks.h"
#include "model/state/node_maintenance.h"

namespace holdfast::core {
namespace {

using namespace objects;

WaitVerdict reached() {
  return {WaitVerdict::Kind::reached, {}};
}
WaitVerdict pending(std::string why) {
  return {WaitVerdict::Kind::pending, std::move(why)};
}
WaitVerdict failed(std::string why) {
  return {WaitVerdict::Kind::failed, std::move(why)};
}

bool at_rest(ResourceState state) {
  return state == ResourceState::offline || state == ResourceState::failed;
}

// A failed resource that its policy does not restart stays failed until somebody acts.
bool stays_failed(const Tree& tree, NodeSet members, const std::string& resource) {
  return effective_resource_state(tree, members, resource) == ResourceState::failed &&
         tree.get(resource_path(resource), resource::RestartAction) == 0;
}

WaitVerdict resource_online(const Tree& tree, NodeSet members, const std::string& name) {
  std::string key = resource_path(name);
  if (!tree.exists(key)) return failed("resource '" + name + "' was deleted");
  auto state = effective_resource_state(tree, members, name);
  if (state == ResourceState::online) return reached();
  if (!wanted_online(tree, name))
    return failed("resource '" + name + "' was taken offline by another command");
  std::string group = tree.get(key, resource::Group);
  if (tree.get(group_path(group), group::Failed))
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
  if (stays_failed(tree, members, name))
    return failed(with_reason("resource '" + name + "' failed", tree.get(key, resource::Message)));
  return pending(with_reason(fmt::format("resource '{}' is {}", name, std::string(to_string(state))),
                             tree.get(key, resource::Message)));
}

WaitVerdict resource_offline(const Tree& tree, NodeSet members, const std::string& name) {
  std::string key = resource_path(name);
  if (!tree.exists(key)) return reached();
  auto state = effective_resource_state(tree, members, name);
  if (at_rest(state)) return reached();
  if (wanted_online(tree, name))
    return failed("resource '" + name + "' was brought online by another command");
  return pending(with_reason(fmt::format("resource '{}' is {}", name, std::string(to_string(state))),
                             tree.get(key, resource::Message)));
}

WaitVerdict group_online(const Tree& tree, NodeSet members, const std::string& name) {
  std::string key = group_path(name);
  if (!tree.exists(key)) return failed("group '" + name + "' was deleted");
  if (!tree.number(key, group::PersistentState))
    return failed("group '" + name + "' was taken offline by another command");
  if (tree.get(key, group::Failed))
    return failed(with_reason("group '" + name + "' failed", tree.get(key, group::Reason)));
  auto out = reached();
  for (const auto& resource : tree.resources_of(name)) {
    if (!wanted_online(tree, resource)) continue;
    auto verdict = resource_online(tree, members, resource);
    // What waits for one that failed for good is pending for ever.
    if (verdict.kind == WaitVerdict::Kind::failed) return verdict;
    if (out.kind == WaitVerdict::Kind::reached) out = verdict;
  }
  // Why the group is not being started says more than that its first resource is Offline.
  if (out.kind == WaitVerdict::Kind::pending && !members.contains(NodeId{tree.get(key, group::Owner)}))
    return pending(with_reason("group '" + name + "' has no owner that is up", tree.get(key, group::Reason)));
  return out;
}

WaitVerdict group_offline(const Tree& tree, NodeSet members, const std::string& name) {
  if (!tree.exists(group_path(name))) return reached();
  if (tree.number(group_path(name), group::PersistentState))
    return failed("group '" + name + "' was brought online by another command");
  for (const auto& resource : tree.resources_of(name)) {
    auto verdict = resource_offline(tree, members, resource);
    if (verdict.kind != WaitVerdict::Kind::reached) return verdict;
  }
  return reached();
}

WaitVerdict group_owner(const Tree& tree, NodeSet members, const std::string& name, NodeId node) {
  std::string key = group_path(name);
  if (!tree.exists(key)) return failed("group '" + name + "' was deleted");
  NodeId owner{tree.get(key, group::Owner)};
  const Value* move_to = tree.find_value(key, group::MoveTo);
  if (move_to && NodeId{move_to->number()} != node)
    return failed(fmt::format("group '{}' is being moved to {} by another command", name,
                              node_name(tree, NodeId{move_to->number()})));
  if (owner != node && !move_to)
    return failed(with_reason(fmt::format("group '{}' stays on {}", name, node_name(tree, owner)),
                              tree.get(key, group::Reason)));
  if (owner != node) {
    if (!members.contains(node)) return pending("node '" + node_name(tree, node) + "' went down");
    return pending(fmt::format("group '{}' is still on {}", name, node_name(tree, owner)));
  }
  if (!tree.number(key, group::PersistentState))
    return move_to ? pending("the move is being finished") : reached();
  return group_online(tree, members, name);
}

WaitVerdict node_empty(const Tree& tree, NodeId node) {
  std::string owned;
  for (const auto& name : tree.children("groups"))
    if (NodeId{tree.get(group_path(name), group::Owner)} == node)
      owned += (owned.empty() ? "'" : ", '") + name + "'";
  if (owned.empty()) return reached();
  std::string text = fmt::format("node '{}' still owns {}", node_name(tree, node), owned);
  bool drains = tree.get(node_path(node), node::Draining) || tree.get(node_path(node), node::Stopping);
  return drains ? pending(text) : failed(text + " and is not being drained any more");
}

WaitVerdict maintenance_is(const Tree& tree, NodeSet members, NodeId node, bool wanted) {
  const std::string name = "node '" + node_name(tree, node) + "'";
  if (tree.find_value(node_path(node), node::MaintenanceAsked))
    return pending(name + " has not answered yet");
  if (wanted && !members.contains(node)) return failed(name + " has left");
  if (in_maintenance(tree, node) == wanted) return reached();
  return failed(name +
                (wanted ? " is not in maintenance" : " stays in maintenance " + maintenance_end(tree, node)));
}

WaitVerdict all_offline(const Tree& tree, NodeSet members) {
  for (const auto& resource : tree.children("resources"))
    if (const auto state = effective_resource_state(tree, members, resource); !at_rest(state))
      return pending(fmt::format("resource '{}' is {}", resource, std::string(to_string(state))));
  return reached();
}

}  // namespace

WaitVerdict judge(const Tree& tree, NodeSet members, const Wait& wait) {
  switch (wait.kind) {
    case Wait::Kind::nothing:
      return reached();
    case Wait::Kind::group_online:
      return group_online(tree, members, wait.object);
    case Wait::Kind::group_offline:
      return group_offline(tree, members, wait.object);
    case Wait::Kind::group_owner:
      return group_owner(tree, members, wait.object, wait.node);
    case Wait::Kind::resource_online:
      return resource_online(tree, members, wait.object);
    case Wait::Kind::resource_offline:
      return resource_offline(tree, members, wait.object);
    case Wait::Kind::node_empty:
      return node_empty(tree, wait.node);
    case Wait::Kind::node_gone:
      if (!members.contains(wait.node)) return reached();
      return pending("node '" + node_name(tree, wait.node) + "' is still a member");
    case Wait::Kind::in_maintenance:
    case Wait::Kind::maintenance_over:
      return maintenance_is(tree, members, wait.node, wait.kind == Wait::Kind::in_maintenance);
    case Wait::Kind::all_offline:
      return all_offline(tree, members);
    case Wait::Kind::quorum_moved: {
      if (tree.find_value("cluster", cluster::QuorumMoveTo)) return pending("the quorum has not moved yet");
      std::string why = tree.get("cluster", cluster::QuorumMoveResult);
      return why.empty() ? reached() : failed("the quorum stays where it is: " + why);
    }
    case Wait::Kind::quorum_replaced: {
      if (tree.find_value("cluster", cluster::QuorumReplaceBy))
        return pending("the new LUN is being prepared");
      std::string why = tree.get("cluster", cluster::QuorumReplaceProblem);
      return why.empty() ? reached() : failed(why);
    }
  }
  return failed("unknown kind of wait");
}

}  // namespace holdfast::core
