#include <algorithm>
#include <iterator>

#include "base/text/shell_word.h"
#include "core/commands/planner.h"
#include "core/failover/placement/node_failures.h"
#include "model/condition/holds.h"
#include "model/fencing/fence_device.h"
#include "model/properties/fields.h"
#include "model/properties/timing.h"
#include "model/state/nodes.h"
#include "model/state/retries.h"

namespace holdfast::core {

Status Planner::cluster_set() {
  if (command_.properties().empty()) return refuse(ErrorCode::invalid_argument, "no property was given");
  for (const auto& p : command_.properties()) RETURN_IF_ERROR(set_property(Scope::cluster, {}, "cluster", p));
  if (const std::string path = edited("cluster").get(cluster::BackupFolder);
      given(cluster::BackupFolder) != nullptr && !path.starts_with('/'))
    add_remark(fmt::format(
        "Warning: the daily backup will fail, because BackupFolder '{}' is not an absolute path", path));
  // Timing is validated as a whole, so the unchanged values become preconditions.
  Tree changed;
  RETURN_IF_ERROR(changed.load(tree_.to_proto("cluster")));
  changed.apply(edit_.done(), Sequence{1});
  const bool repeats_options =
      given(cluster::FenceOptions) != nullptr &&
      changed.get("cluster", cluster::FenceOptions) == tree_.get("cluster", cluster::FenceOptions);
  for (const auto& node : all_nodes(tree_)) {
    if (changes_secret_wiring(tree_, changed, node.name)) edit_.unset(node.key, node::FenceTrustedFor);
    if (tree_.get(node.key, node::FenceDisproved) &&
        (repeats_options || changes_wiring(tree_, changed, node.name)))
      edit_.unset(node.key, node::FenceDisproved).unset(node.key, node::FenceTestProblem);
  }
  // This applies even to an unchanged value, because this node's database may be behind.
  const bool timed =
      std::any_of(command_.properties().begin(), command_.properties().end(), [](const auto& given) {
        return std::any_of(std::begin(timing_properties), std::end(timing_properties),
                           [&](const auto& p) { return given.name() == p.name; });
      });
  if (!timed) return {};
  if (auto legal = check_timing(timing_from(changed)); !legal) return refuse(legal.error());
  for (const auto& p : timing_properties) rely_on("cluster", p.name);
  return {};
}

Status Planner::cluster_maintenance() {
  RETURN_IF_ERROR(only_properties({cluster::Maintenance}));
  HOLDFAST_TRY(bool on, flag(cluster::Maintenance, true));
  std::string key = "cluster";
  if (object_.rfind("group:", 0) == 0) {
    RETURN_IF_ERROR(need_group(object_.substr(6)));
    key = group_path(object_.substr(6));
  } else if (object_.rfind("resource:", 0) == 0) {
    RETURN_IF_ERROR(need_resource(object_.substr(9)));
    key = resource_path(object_.substr(9));
    const std::string group = tree_.get(key, resource::Group);
    rely_on(group_path(group), group::MoveTo);
    if (on && tree_.get(group_path(group), group::MoveTo) != 0)
      return refuse(ErrorCode::busy, fmt::format("group '{}' is moving", group),
                    "Repeat the command after the move");
  } else if (!object_.empty()) {
    return refuse(ErrorCode::invalid_argument, "this kind of object has no maintenance mode",
                  "Specify group:NAME or resource:NAME, or no argument for the whole cluster");
  }
  edit_.require_key(key);
  if (on)
    put(key, cluster::Maintenance, 1);
  else
    drop(key, cluster::Maintenance);
  if (on || !tree_.get(key, cluster::Maintenance)) return {};
  for (const auto& group : tree_.children("groups"))
    if (object_.empty() || key == group_path(group) || tree_.get(key, resource::Group) == group)
      retry_after_maintenance(group);
  return {};
}

// An administrator may have started a failed resource by hand. Only a start brings it back under control.
void Planner::retry_after_maintenance(const std::string& group) {
  const auto facts = failover::read_group(tree_, group);
  auto failed = tree_.resources_of(group);
  std::erase_if(failed, [&](const std::string& name) {
    return !(facts.failed && is_in(name, facts.failed_resources)) &&
           effective_resource_state(tree_, context_.members, name) != ResourceState::failed;
  });
  if (failed.empty() || facts.stuck()) return;
  const auto may_retry = [&](const std::string& name) {
    return failover::retry_pause(failover::read_resource(tree_, name), 0).has_value();
  };
  if (!facts.repair.empty() || facts.moving() || !std::ranges::all_of(failed, may_retry))
    return add_remark(
        fmt::format("Warning: Holdfast does not control the failed {}. If you have started that by hand, "
                    "stop it, or run: holdfast group online {}",
                    quoted_list(failed), shell_word(group)));
  const std::string key = group_path(group);
  for (const auto name : Names{group::Generation, group::StuckGeneration, group::Repair}) rely_on(key, name);
  for (const auto name : Names{group::Failed, group::FailedSince}) drop(key, name);
  for (const auto& name : failed) forget_failure(name);
}

Status Planner::cluster_shutdown() {
  RETURN_IF_ERROR(only_properties({}));
  put("cluster", cluster::Shutdown, 1);
  for (const NodeId absent : node_ids(tree_) - context_.members)
    add_remark(
        fmt::format("Warning: node '{}' is not a member. If its holdfastd is running, stop it there, or it "
                    "can start the services again",
                    node_name(tree_, absent)));
  wait_for(Wait::Kind::all_offline, {}, {});
  return {};
}

Status Planner::cluster_upgrade() {
  RETURN_IF_ERROR(only_properties({}));
  uint32_t common = 0;
  for (const auto& node : all_nodes(tree_)) {
    auto speaks = context_.version_max.find(node.id);
    // The version of a node that is down is unknown, and the upgrade could lock it out.
    if (!context_.members.contains(node.id) || speaks == context_.version_max.end())
      return refuse(ErrorCode::busy,
                    fmt::format("node '{}' is down, and its version is not known", node.name),
                    fmt::format("Start the node, or remove it with: holdfast node evict {}", node.name));
    common = common == 0 ? speaks->second : std::min(common, speaks->second);
    rely_on(node.key, node::Fingerprint);
  }
  const uint64_t now = tree_.get("cluster", cluster::FunctionalLevel);
  change_structure();
  rely_on("cluster", cluster::FunctionalLevel);
  plan_.text = std::to_string(std::max<uint64_t>(now, common));
  if (common <= now) {
    plan_.remark = fmt::format("the functional level is already {}, the highest that all nodes support", now);
    edit_ = Edit();
  } else {
    put("cluster", cluster::FunctionalLevel, common);
    if (now < level_of_node_failures && common >= level_of_node_failures)
      seed_node_failures(tree_, context_.wall_time_ms, &edit_);
    plan_.remark = fmt::format("the functional level is now {} (previously {})", common, now);
  }
  for (const NodeId node : context_.members)
    if (const auto old = old_monitor_text(tree_, node); !old.empty())
      add_remark(old + ". " + old_monitor_remedy);
  return {};
}

Status Planner::cluster_confirm() {
  RETURN_IF_ERROR(only_properties({}));
  if (!tree_.exists("unconfirmed"))
    return refuse(ErrorCode::not_found, "no change waits for a confirmation",
                  "The change was already confirmed or undone. Check with: holdfast log");
  rely_on("unconfirmed", unconfirmed::Until);
  end_unconfirmed(tree_, &edit_);
  if (tree_.get("unconfirmed", unconfirmed::Stopping))
    add_remark("the undo had begun, so the resources that it has stopped start again");
  return {};
}

}  // namespace holdfast::core
