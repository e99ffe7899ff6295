#include "model/fencing/resets.h"

#include "base/text/shell_word.h"
#include "model/properties/bounds.h"
#include "model/properties/fields.h"
#include "model/properties/timing.h"
#include "model/state/left.h"
#include "model/state/nodes.h"

namespace holdfast::core {
namespace {

void forget_failed_stops(const Tree& tree, NodeId node, const std::vector<std::string>& resources,
                         Edit* edit) {
  for (const auto& resource : resources)
    if (const std::string note = failover::left_path(resource, node); tree.exists(note)) edit->remove(note);
}

void release_promises(const Tree& tree, NodeId node, Edit* edit) {
  require_same_incarnation(tree, node, edit);
  for (const auto& name : groups_promised_by(tree, node)) {
    const std::string key = group_path(name);
    edit->require_equal(key, group::ResetPromises, tree.get(key, group::ResetPromises))
        .unset(key, group::ResetGeneration)
        .unset(key, group::ResetTimeout);
  }
}

}  // namespace

std::string fence_state_of(const Tree& tree, NodeId node) {
  const Tree::Key& key = tree.key(node_path(node));
  return key.get(node::FenceJoins) == key.get(node::Joins) ? key.get(node::FenceState) : "";
}

bool is_recorded_as_off(const Tree& tree, NodeId node) {
  const std::string state = fence_state_of(tree, node);
  return state == fence_state::off || state == fence_state::confirmed;
}

bool stops_its_groups(const Tree& tree, NodeId node) {
  const Tree::Key& key = tree.key(node_path(node));
  return key.get(node::Stopping) ||
         (key.get(node::FencedAsMember) && fence_state_of(tree, node) == fence_state::requested &&
          tree.get("cluster", cluster::FunctionalLevel) >= level_of_fence_trust);
}

bool lacks_watchdog_for(const Tree& tree, std::string_view group, NodeId node) {
  return tree.get(group_path(group), group::AwaitReset) &&
         tree.get(node_path(node), node::WatchdogTimeout) == 0;
}

Duration promised_timeout(const Tree& tree, std::string_view group) {
  const Tree::Key& key = tree.key(group_path(group));
  const uint64_t generation = key.get(group::Generation);
  if (key.get(group::ResetGeneration) != generation || key.get(group::Owner) == 0 ||
      key.get(group::ReleasedGeneration) == generation)
    return {};
  return Duration::seconds(static_cast<int64_t>(key.get(group::ResetTimeout)));
}

std::vector<std::string> groups_promised_by(const Tree& tree, NodeId node) {
  std::vector<std::string> groups;
  tree.visit_children("groups", [&](std::string_view name, const Tree::Key& key) {
    if (key.get(group::Owner) == node.value && promised_timeout(tree, name).ns > 0) groups.emplace_back(name);
  });
  return groups;
}

Duration reset_wait_of(const Tree& tree, std::string_view group) {
  const Duration timeout = promised_timeout(tree, group);
  return timeout.ns == 0 ? timeout : reset_wait(timing_from(tree), timeout);
}

std::string reset_wait_text(const Tree& tree, std::string_view group) {
  const Duration wait = reset_wait_of(tree, group);
  if (wait.ns == 0) return {};
  const std::string owner = node_name(tree, NodeId{tree.get(group_path(group), group::Owner)});
  return fmt::format(
      "the group waits about {} s for the watchdog to reset '{}' (AwaitReset). If that machine is switched "
      "off, run: holdfast node confirm-off {}",
      (wait.ms() + 999) / 1000, owner, shell_word(owner));
}

void require_same_incarnation(const Tree& tree, NodeId node, Edit* edit) {
  const std::string key = node_path(node);
  if (const Value* joins = tree.find_value(key, node::Joins))
    edit->require_equal(key, node::Joins, *joins);
  else
    edit->require_key(key).require_unset(key, node::Joins);
}

void record_reset(const Tree& tree, NodeId node, Edit* edit) {
  release_promises(tree, node, edit);
  for (const auto& group : groups_promised_by(tree, node))
    forget_failed_stops(tree, node, tree.resources_of(group), edit);
  edit->set(node_path(node), node::ResetJoins, tree.get(node_path(node), node::Joins));
}

void record_power_off(const Tree& tree, NodeId node, const char* state, Edit* edit) {
  const std::string key = node_path(node);
  release_promises(tree, node, edit);
  forget_failed_stops(tree, node, tree.children("resources"), edit);
  end_fence_drain(tree, node, edit);
  edit->set(key, node::FenceState, std::string(state))
      .set(key, node::FenceJoins, tree.get(key, node::Joins))
      .unset(key, node::FenceProblem);
}

// An administrator's drain also pauses the node, and continues.
void end_fence_drain(const Tree& tree, NodeId node, Edit* edit) {
  const std::string key = node_path(node);
  if (tree.get(key, node::FencedAsMember) && tree.get(key, node::Draining) && !tree.get(key, node::Paused))
    edit->unset(key, node::Draining);
}

}  // namespace holdfast::core
