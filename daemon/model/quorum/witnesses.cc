#include "model/quorum/witnesses.h"

#include <algorithm>

#include "base/disk_identity.h"
#include "base/strings.h"
#include "base/text/shell_word.h"
#include "base/witness_name.h"
#include "model/properties/fields.h"
#include "model/state/nodes.h"

namespace holdfast::core {
namespace {

std::vector<std::vector<std::string>> witness_sets(const Tree& tree) {
  std::vector sets{witnesses_of(tree), tree.get("cluster", cluster::WantedWitnesses)};
  if (const auto next = tree.get("cluster", cluster::QuorumReplaceBy); !next.empty()) sets.push_back({next});
  std::erase_if(sets, [](const auto& set) { return set.empty(); });
  return sets;
}

// Returns the node that serves a file witness, or none.
NodeId host_of(const Tree& tree, const std::string& device) {
  if (!is_file_witness(device)) return {};
  const auto names = host_names_of(device);
  for (const auto& node : all_nodes(tree)) {
    if (device == witness_on(node.name)) return node.id;
    for (const auto& [network, address] : addresses_of(tree, node.id))
      if (is_in(address, names)) return node.id;
  }
  return {};
}

bool majority_works(const Tree& tree, const std::vector<std::string>& set, NodeSet off, NodeSet started,
                    std::vector<std::string> broken = {}) {
  std::vector<std::string> working;
  for (const auto& device : set) {
    const NodeId host = host_of(tree, device);
    if (host.is_none() ? !node_of_witness(device).empty() : off.contains(host)) continue;
    const bool returns = !host.is_none() && started.contains(host);
    if (!is_in(device, tree.get("cluster", returns ? cluster::LostWitnesses : cluster::FailedWitnesses)))
      working.push_back(device);
  }
  for (auto& path : tree.get("cluster", cluster::BrokenWitnessPaths)) broken.push_back(std::move(path));
  const NodeSet remaining = node_ids(tree) - off;
  for (const NodeId node : remaining) {
    const auto is_reached = [&](const std::string& device) {
      return !is_in(witness_path(node, device), broken);
    };
    if (2 * std::ranges::count_if(working, is_reached) > std::ssize(set)) return true;
  }
  return remaining.empty() && 2 * working.size() > set.size();
}

}  // namespace

std::string witness_path(NodeId node, const std::string& device) {
  return fmt::format("{} {}", node.value, device);
}

std::vector<std::string> host_names_of(const std::string& device) {
  std::vector<std::string> names{device};
  if (!is_lun_url(device) && !device.starts_with(outside_witness_prefix)) return names;
  for (const auto& url : each_portal(device)) {
    const std::string rest = to_lower_ascii(std::string(without_login(url)));
    names.push_back(rest.starts_with('[') ? rest.substr(1, rest.find(']') - 1)
                                          : rest.substr(0, rest.find_first_of(":/")));
  }
  return names;
}

std::vector<std::string> witnesses_of(const Tree& tree) {
  auto set = tree.get("cluster", cluster::Witnesses);
  if (auto only = tree.get("cluster", cluster::QuorumDevice); set.empty() && !only.empty())
    set.push_back(std::move(only));
  return set;
}

std::string witness_on(const std::string& node) {
  return std::string(node_witness_prefix) + node;
}

bool keeps_majority(const Tree& tree, NodeSet off, NodeSet started,
                    const std::vector<std::string>& broken_paths) {
  return std::ranges::all_of(witness_sets(tree), [&](const auto& set) {
    return majority_works(tree, set, off, started, broken_paths);
  });
}

NodeSet lasting_members(const Tree& tree, NodeSet members) {
  NodeSet lasting;
  for (const NodeId id : members)
    if (!tree.get(node_path(id), node::Stopping) && !tree.get(node_path(id), node::FencedAsMember))
      lasting.add(id);
  return lasting;
}

bool majority_needs(const Tree& tree, NodeSet members, NodeId node) {
  const auto is_own = [&](const std::string& device) {
    return host_of(tree, device) == node && !is_in(device, tree.get("cluster", cluster::FailedWitnesses));
  };
  const NodeSet off = (node_ids(tree) - lasting_members(tree, members)) | NodeSet::of(node);
  return std::ranges::any_of(witness_sets(tree), [&](const auto& set) {
    return !majority_works(tree, set, off, {}) &&
           (std::ranges::any_of(set, is_own) ||
            majority_works(tree, set, off - (members & NodeSet::of(node)), {}));
  });
}

void require_same_majority(const Tree& tree, NodeId node, Edit* edit) {
  const auto require = [&](const std::string& key, std::string_view name) {
    const Value* value = tree.find_value(key, name);
    value != nullptr ? edit->require_equal(key, name, *value) : edit->require_unset(key, name);
  };
  for (const auto name : Names{cluster::Witnesses, cluster::WantedWitnesses, cluster::FailedWitnesses,
                               cluster::BrokenWitnessPaths, cluster::QuorumDevice, cluster::QuorumReplaceBy})
    require("cluster", name);
  for (const auto& set : witness_sets(tree))
    for (const auto& device : set)
      if (const NodeId other = host_of(tree, device); !other.is_none() && other != node)
        for (const auto name : Names{node::Stopping, node::FencedAsMember}) require(node_path(other), name);
}

std::string quorum_set_command(const std::vector<std::string>& devices) {
  std::string command = "holdfast quorum set";
  for (const auto& device : devices) append_item(command, " ", shell_word(device));
  return command;
}

std::string recommended_set_command(const std::vector<std::string>& nodes,
                                    const std::vector<std::string>& present) {
  const auto outside =
      std::ranges::find_if(present, [](const auto& device) { return node_of_witness(device).empty(); });
  if (nodes.size() == 1 && outside != present.end()) return quorum_set_command({*outside});
  std::vector<std::string> set;
  for (const auto& node : nodes)
    if (set.size() < (nodes.size() < 5 ? 3U : 5U)) set.push_back(witness_on(node));
  if (set.size() == 2) set.push_back(outside != present.end() ? *outside : "DEVICE");
  return quorum_set_command(set);
}

}  // namespace holdfast::core
