#include "model/state/witnesses.h"

#include <algorithm>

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

bool majority_works(const Tree& tree, const std::vector<std::string>& set, NodeSet off, NodeSet started) {
  const auto works = [&](const std::string& device) {
    if (const auto name = node_of_witness(device); !name.empty()) {
      const NodeId node = node_named(tree, name);
      if (node.is_none() || off.contains(node)) return false;
      if (started.contains(node)) return !is_in(device, tree.get("cluster", cluster::LostWitnesses));
    }
    return !is_in(device, tree.get("cluster", cluster::FailedWitnesses));
  };
  return 2 * std::ranges::count_if(set, works) > std::ssize(set);
}

}  // namespace

std::vector<std::string> witnesses_of(const Tree& tree) {
  auto set = tree.get("cluster", cluster::Witnesses);
  if (auto only = tree.get("cluster", cluster::QuorumDevice); set.empty() && !only.empty())
    set.push_back(std::move(only));
  return set;
}

std::string witness_on(const std::string& node) {
  return std::string(node_witness_prefix) + node;
}

bool keeps_majority(const Tree& tree, NodeSet off, NodeSet started) {
  return std::ranges::all_of(witness_sets(tree),
                             [&](const auto& set) { return majority_works(tree, set, off, started); });
}

NodeSet lasting_members(const Tree& tree, NodeSet members) {
  NodeSet lasting;
  for (const NodeId id : members)
    if (!tree.get(node_path(id), node::Stopping) && !tree.get(node_path(id), node::FencedAsMember))
      lasting.add(id);
  return lasting;
}

bool majority_needs(const Tree& tree, NodeSet members, NodeId node) {
  const std::string own = witness_on(node_name(tree, node));
  if (is_in(own, tree.get("cluster", cluster::FailedWitnesses))) return false;
  const NodeSet off = (node_ids(tree) - lasting_members(tree, members)) | NodeSet::of(node);
  return std::ranges::any_of(witness_sets(tree), [&](const auto& set) {
    return is_in(own, set) && !majority_works(tree, set, off, {});
  });
}

void require_same_majority(const Tree& tree, NodeId node, Edit* edit) {
  const auto require = [&](const std::string& key, std::string_view name) {
    const Value* value = tree.find_value(key, name);
    value != nullptr ? edit->require_equal(key, name, *value) : edit->require_unset(key, name);
  };
  for (const auto name : Names{cluster::Witnesses, cluster::WantedWitnesses, cluster::FailedWitnesses,
                               cluster::QuorumDevice, cluster::QuorumReplaceBy})
    require("cluster", name);
  for (const auto& set : witness_sets(tree))
    for (const auto& other : all_nodes(tree))
      if (other.id != node && is_in(witness_on(other.name), set))
        for (const auto name : Names{node::Stopping, node::FencedAsMember}) require(other.key, name);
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
