#include "core/fencing/fencing_status.h"

#include "base/text/shell_word.h"
#include "core/fencing/fence_policy.h"
#include "model/codes/codes.h"
#include "model/fencing/fence_device.h"
#include "model/fencing/resets.h"
#include "model/properties/bounds.h"
#include "model/properties/fields.h"
#include "model/properties/timing.h"
#include "model/schema/objects.h"
#include "model/state/node_maintenance.h"
#include "model/state/nodes.h"

namespace holdfast::core {
namespace {

// The time from the failure of a node until its groups with AwaitReset may start. A fence agent succeeds at once.
Duration supposed_wait(const Tree& tree, NodeId node) {
  const bool has_device = trusted_fence_device(tree, node).has_value();
  Duration wait;
  for (const auto& group : groups_promised_by(tree, node)) {
    if (has_device && tree.get(group_path(group), group::CausesFence)) return {};
    wait = std::max(wait, reset_wait_of(tree, group));
  }
  return detection_max(timing_from(tree)) + wait;
}

std::string fence_request_text(const NodeRecord& node, bool is_member) {
  return fmt::format("node '{}' is being fenced{}", node.name,
                     is_member ? " for a failed stop. Its other groups move away or stop first" : "");
}

std::string fence_failure_text(const Tree& tree, const NodeRecord& node) {
  return fmt::format(
      "node '{}' could not be fenced: {}. Switch the machine off, then run: holdfast node confirm-off {}",
      node.name, tree.get(node.key, node::FenceProblem), shell_word(node.name));
}

void warn_of_too_few_watchdogs(const Tree& tree, api::Status* status) {
  const auto nodes = all_nodes(tree);
  std::vector<std::string> without;
  for (const auto& node : nodes)
    if (tree.get(node.key, node::WatchdogTimeout) == 0) without.push_back(node.name);
  if (without.empty() || nodes.size() - without.size() >= 2) return;
  tree.visit_children("groups", [&](std::string_view name, const Tree::Key& key) {
    if (key.get(group::AwaitReset))
      warn(status, warning::watchdog_needed, {.group = std::string(name)},
           fmt::format("group '{}' has AwaitReset, and cannot run on {} without an armed watchdog", name,
                       objects::quoted_list(without)),
           "Set [watchdog] in /etc/holdfast/holdfast.toml");
  });
}

// A device that has not been tested yet is no problem, because the test takes seconds.
void warn_of_fence_device(const Tree& tree, const NodeRecord& node, api::Status* status) {
  const auto device = fence_device_of(tree, node.id);
  const std::string problem = tree.get(node.key, node::FenceTestProblem);
  if (!device && device.error().code != ErrorCode::not_found)
    warn(status, warning::fence_device, {.node = node.name},
         fmt::format("node '{}' cannot be fenced: {}", node.name, device.error().text()));
  else if (device && !problem.empty())
    warn(status, warning::fence_device, {.node = node.name},
         fmt::format("the fence device of node '{}' {}. {}Check FenceOptions and FenceSecrets with: holdfast "
                     "cluster check",
                     node.name, problem,
                     trusted_fence_device(tree, node.id) ? "" : "Holdfast does not use the device. "));
}

}  // namespace

void warn_of_fencing(const Tree& tree, NodeSet members, api::Status* status) {
  for (const auto& node : all_nodes(tree)) {
    const std::string state = fence_state_of(tree, node.id);
    const bool is_member = members.contains(node.id);
    if (state == fence_state::requested)
      warn(status, warning::fence_pending, {.node = node.name}, fence_request_text(node, is_member));
    else if (state == fence_state::failed)
      warn(status, warning::fence_failed, {.node = node.name}, fence_failure_text(tree, node));
    else if (state == fence_state::off && !is_member)
      warn(status, warning::node_fenced, {.node = node.name},
           fmt::format("node '{}' was powered off by its fence agent", node.name),
           "Switch it on to let it rejoin");
    warn_of_fence_device(tree, node, status);
  }
  if (const auto names = exposed_fence_credentials(tree); !names.empty())
    warn(status, warning::fence_device, {},
         fmt::format("FenceOptions contains the credentials {}, which earlier releases showed to all users",
                     objects::quoted_list(names)),
         "Change them, and move them to FenceSecrets");
  warn_of_too_few_watchdogs(tree, status);
}

void explain_fencing(const Tree& tree, NodeSet members, uint64_t wall_ms, const std::string& group,
                     api::Explanation* explanation) {
  if (tree.get("cluster", cluster::FenceAgents).empty()) return;
  for (const auto& node : all_nodes(tree)) {
    const FenceNeed need = fence_need(tree, members, node.id, wall_ms);
    if (!is_in(group, need.groups)) continue;
    const std::string state = fence_state_of(tree, node.id);
    if (!need.refusal.empty())
      explanation->add_because(fmt::format("node '{}' is not fenced: {}", node.name, need.refusal));
    else if (state == fence_state::failed)
      explanation->add_because(fence_failure_text(tree, node));
    else if (state == fence_state::requested)
      explanation->add_because(fence_request_text(node, members.contains(node.id)));
    else
      explanation->add_because(fmt::format("node '{}' will be fenced unless it recovers first", node.name));
  }
}

std::optional<Duration> suppose_resets(const Tree& tree, NodeSet members, Duration elapsed, Edit* edit) {
  std::optional<Duration> next;
  for (const NodeId node : node_ids(tree) - members) {
    if (in_maintenance(tree, node) || groups_promised_by(tree, node).empty()) continue;
    if (const Duration left = supposed_wait(tree, node) - elapsed; left.ns > 0)
      next = std::min(left, next.value_or(left));
    else
      record_reset(tree, node, edit);
  }
  return next;
}

void warn_of_reset_waits(const Tree& tree, NodeSet members, api::Forecast* forecast) {
  for (const NodeId node : node_ids(tree) - members) {
    if (in_maintenance(tree, node)) continue;
    const bool has_device = trusted_fence_device(tree, node).has_value();
    for (const auto& group : groups_promised_by(tree, node))
      forecast->add_warnings(fmt::format("group '{}' first waits about {} s for the watchdog to reset '{}'{}",
                                         group, (reset_wait_of(tree, group).ms() + 999) / 1000,
                                         node_name(tree, node),
                                         has_device && tree.get(group_path(group), group::CausesFence)
                                             ? ", or until the fence agent has powered it off"
                                             : ""));
  }
}

}  // namespace holdfast::core
