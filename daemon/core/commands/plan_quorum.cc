// Plans the commands that move the quorum, or change its devices.
#include "base/disk_identity.h"
#include "base/witness_name.h"
#include "core/commands/planner.h"
#include "model/lun/witness_set.h"
#include "model/properties/fields.h"
#include "model/quorum/witnesses.h"
#include "model/state/disks.h"

namespace holdfast::core {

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

Status Planner::check_quorum_device(const std::string& device) {
  if (!device.starts_with("iscsi://") && !device.starts_with("/dev/"))
    return refuse(ErrorCode::invalid_argument,
                  fmt::format("'{}' does not identify the same LUN on every node", shown_device(device)),
                  "Use iscsi://ADDRESS:PORT/TARGET/LUN or /dev/disk/by-id/…. For a file witness, use "
                  "node:NAME or witness://…");
  if (device.starts_with("iscsi://") && device.find('@') != std::string::npos)
    return refuse(ErrorCode::invalid_argument, "the URL contains a secret, which all users could then read",
                  "Omit the login. Each node keeps the login of its current quorum LUN");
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
  return {};
}

Status Planner::quorum_replace() {
  RETURN_IF_ERROR(only_properties({}));
  const std::string& device = command_.target();
  const auto witnesses = tree_.get("cluster", cluster::Witnesses);
  rely_on("cluster", cluster::Witnesses);
  if (witnesses.size() > 1)
    return refuse(ErrorCode::invalid_argument, fmt::format("the quorum has {} witnesses", witnesses.size()),
                  "Name the witness to replace with: holdfast quorum replace DEVICE --old WITNESS");
  if (!witnesses.empty() || is_file_witness(device) || tree_.find_value("cluster", cluster::WantedWitnesses))
    return want_witnesses({device});
  rely_on("cluster", cluster::WantedWitnesses);
  RETURN_IF_ERROR(check_quorum_device(device));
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

Status Planner::quorum_set() {
  RETURN_IF_ERROR(only_properties({cluster::Witnesses}));
  const api::Property* property = given(cluster::Witnesses);
  const auto devices = property == nullptr ? std::vector<std::string>() : items_of(*property);
  if (devices.size() != 1 && devices.size() != 3 && devices.size() != 5)
    return refuse(ErrorCode::invalid_argument,
                  fmt::format("a quorum has 1, 3 or 5 witnesses, not {}", devices.size()),
                  devices.size() == 2
                      ? "Two witnesses survive no failure. Add a LUN, or a witness on a third machine from: "
                        "holdfast witness join TOKEN"
                      : "Name all witnesses, also those that stay. List them with: holdfast quorum status");
  return want_witnesses(devices);
}

Status Planner::want_witnesses(const std::vector<std::string>& devices) {
  if (tree_.get("cluster", cluster::FunctionalLevel) < level_of_witnesses)
    return refuse(ErrorCode::unsupported, "an earlier release does not support witnesses",
                  "Upgrade all nodes, then run: holdfast cluster upgrade");
  std::vector<std::string> leaving;
  for (const auto& device : devices) {
    if (device.size() > witness_name_bytes_max)
      return refuse(ErrorCode::invalid_argument,
                    fmt::format("the name of a witness has {} bytes, but the limit is {}", device.size(),
                                witness_name_bytes_max),
                    "Use a shorter name, such as /dev/disk/by-id/…");
    if (!is_file_witness(device)) RETURN_IF_ERROR(check_quorum_device(device));
    if (std::ranges::count(devices, device) > 1)
      return refuse(ErrorCode::invalid_argument, fmt::format("witness {} is named twice", device),
                    "Name each witness once");
    if (!device.starts_with(node_witness_prefix)) continue;
    const NodeId node = node_named(tree_, std::string(node_of_witness(device)));
    if (node.is_none())
      return refuse(ErrorCode::not_found, fmt::format("node '{}' does not exist", node_of_witness(device)),
                    "List the nodes with: holdfast node list");
    edit_.require_key(node_path(node));
    for (const auto name : Names{node::Stopping, node::FencedAsMember}) rely_on(node_path(node), name);
    if (!lasting_members(tree_, context_.members).contains(node)) leaving.push_back(device);
  }
  if (2 * leaving.size() > devices.size())
    return refuse(ErrorCode::busy,
                  fmt::format("the majority would need a node that is down or stopping ({})", join(leaving)),
                  "Start that node, or choose another witness");
  const auto under_way = tree_.get("cluster", cluster::WantedWitnesses);
  if (tree_.find_value("cluster", cluster::QuorumReplaceBy) || (!under_way.empty() && under_way != devices))
    return refuse(ErrorCode::busy, "another change of the quorum is running",
                  "Wait until that change has finished. Follow it with: holdfast quorum status");
  rely_on("cluster", cluster::QuorumReplaceBy);
  rely_on("cluster", cluster::WantedWitnesses);
  put("cluster", cluster::WantedWitnesses, devices);
  drop("cluster", cluster::QuorumReplaceProblem);
  wait_for(Wait::Kind::quorum_replaced, {});
  return {};
}

}  // namespace holdfast::core
