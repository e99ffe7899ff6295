#include <algorithm>
#include <iterator>

#include "base/disk_identity.h"
#include "core/commands/planner.h"
#include "model/fencing/fence_device.h"
#include "model/properties/fields.h"
#include "model/properties/timing.h"
#include "model/state/disks.h"

namespace holdfast::core {

Status Planner::cluster_set() {
  if (command_.properties().empty()) return refuse(ErrorCode::invalid_argument, "no property was given");
  for (const auto& p : command_.properties()) RETURN_IF_ERROR(set_property(Scope::cluster, {}, "cluster", p));
  // Timing is validated as a whole, so the unchanged values become preconditions.
  Tree changed;
  RETURN_IF_ERROR(changed.load(tree_.to_proto("cluster")));
  changed.apply(edit_.done(), Sequence{1});
  const bool repeats_options =
      given(cluster::FenceOptions) != nullptr &&
      changed.get("cluster", cluster::FenceOptions) == tree_.get("cluster", cluster::FenceOptions);
  for (const auto& node : all_nodes(tree_)) {
    if (changes_secret_wiring(tree_, changed, node.name)) edit_.unset(node.key, node::FenceTrustedFor);
    if (tree_.get(node.key, node::FenceTestProblem) == fence_device_is_disproved &&
        (repeats_options || changes_wiring(tree_, changed, node.name)))
      edit_.unset(node.key, node::FenceTestProblem);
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
  return {};
}

Status Planner::cluster_shutdown() {
  RETURN_IF_ERROR(only_properties({}));
  put("cluster", cluster::Shutdown, 1);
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
    return {};
  }
  put("cluster", cluster::FunctionalLevel, common);
  plan_.remark = fmt::format("the functional level is now {} (previously {})", common, now);
  return {};
}

Status Planner::cluster_confirm() {
  RETURN_IF_ERROR(only_properties({}));
  if (!tree_.exists("unconfirmed"))
    return refuse(ErrorCode::not_found, "no change waits for a confirmation",
                  "The change was already confirmed or undone. Check with: holdfast log");
  rely_on("unconfirmed", unconfirmed::Until);
  edit_.remove("unconfirmed");
  return {};
}

Status Planner::quorum_move() {
  RETURN_IF_ERROR(only_properties({}));
  HOLDFAST_TRY(NodeRecord node, need_node(command_.target()));
  if (!context_.members.contains(node.id))
    return refuse(ErrorCode::busy, "the node is down", "Choose a node that is up");
  if (tree_.get(node.key, node::Stopping))
    return refuse(ErrorCode::busy, "the node is leaving the cluster", "Choose another node");
  uint64_t under_way = tree_.get("cluster", cluster::QuorumMoveTo);
  if (under_way && under_way != node.id.value && !command_.force())
    return refuse(ErrorCode::busy,
                  fmt::format("the quorum is being moved to '{}'", node_name(tree_, NodeId{under_way})),
                  "Wait for that move, or add --force");
  edit_.require_key(node.key);
  rely_on("cluster", cluster::QuorumMoveTo);
  put("cluster", cluster::QuorumMoveTo, node.id.value);
  drop("cluster", cluster::QuorumMoveResult);
  wait_for(Wait::Kind::quorum_moved, {}, node.id);
  return {};
}

Status Planner::quorum_replace() {
  RETURN_IF_ERROR(only_properties({}));
  const std::string& device = command_.target();
  if (!device.starts_with("iscsi://") && !device.starts_with("/dev/"))
    return refuse(ErrorCode::invalid_argument,
                  fmt::format("'{}' does not identify the same LUN on every node", shown_device(device)),
                  "Use iscsi://ADDRESS:PORT/TARGET/LUN or /dev/disk/by-id/…");
  if (device.starts_with("iscsi://") && device.find('@') != std::string::npos)
    return refuse(ErrorCode::invalid_argument, "the URL contains a secret, which all users could then read",
                  "Omit the login. Each node keeps the login of its current quorum device");
  if (auto unused = check_not_a_data_disk(tree_, device, {}); !unused) return refuse(unused.error());
  constexpr uint64_t level_of_portals = 3;
  if (each_portal(device).size() > 1 && tree_.get("cluster", cluster::FunctionalLevel) < level_of_portals)
    return refuse(ErrorCode::unsupported, "an earlier release supports only one portal",
                  "Upgrade all nodes, then run: holdfast cluster upgrade");
  constexpr uint64_t level_of_nvme = 4;
  if (device.find("/nvme") != std::string::npos && !is_lun_url(device) &&
      tree_.get("cluster", cluster::FunctionalLevel) < level_of_nvme)
    return refuse(ErrorCode::unsupported, "an earlier release does not support NVMe",
                  "Upgrade all nodes, then run: holdfast cluster upgrade");
  const std::string under_way = tree_.get("cluster", cluster::QuorumReplaceBy);
  if (!under_way.empty() && under_way != device)
    return refuse(ErrorCode::busy, fmt::format("the quorum is being moved to device '{}'", under_way),
                  "Wait until that move has finished");
  rely_on("cluster", cluster::QuorumReplaceBy);
  put("cluster", cluster::QuorumReplaceBy, device);
  drop("cluster", cluster::QuorumReplaceProblem);
  wait_for(Wait::Kind::quorum_replaced, {});
  return {};
}

}  // namespace holdfast::core
