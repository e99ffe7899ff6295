#include "model/schema/conflicts.h"

#include <filesystem>
#include <set>

#include "model/relations/parallel.h"
#include "model/schema/objects.h"
#include "model/schema/relation_rules.h"
#include "model/schema/source_agents.h"
#include "model/state/storage_stack.h"

namespace holdfast::core {
namespace {

// A running group stays on its owner even if PossibleOwners no longer names that node.
NodeSet nodes_running(const Tree& tree, const std::string& resource) {
  const std::string group = tree.get(resource_path(resource), resource::Group);
  NodeSet nodes = objects::possible_owners(tree, group);
  const NodeId owner{tree.get(group_path(group), group::Owner)};
  if (!owner.is_none() && resource_state(tree, resource) != ResourceState::offline) nodes.add(owner);
  return nodes;
}

bool allows_sharing(const Tree& tree, const std::string& resource, const failover::Claim& claim) {
  return claim.uniqueness != Uniqueness::cluster && tree.get(resource_path(resource), resource::AllowSharing);
}

std::string defined_as(const Tree& tree, const std::string& resource) {
  return failover::belongs_to_instance(tree, resource) ? failover::definition_name(resource) : resource;
}

bool collides(const Tree& tree, const failover::Claim& claim, NodeSet owners, const std::string& other) {
  if (allows_sharing(tree, other, claim)) return false;
  if (claim.uniqueness != Uniqueness::node) return true;
  return !(owners & nodes_running(tree, other)).empty();
}

// A restore for one resource would replace the live files of the other resource.
void add_shared_paths(const Tree& tree, std::vector<std::string>* warnings) {
  std::multimap<std::filesystem::path, std::string> users;
  tree.visit_children("resources", [&](std::string_view name, const Tree::Key& key) {
    for (const auto& path : key.get(resource::CheckpointFiles))
      users.emplace(std::filesystem::path(path + "/").lexically_normal().parent_path(), name);
  });
  for (const auto& [path, name] : users)
    for (auto above = path; above.has_relative_path(); above = above.parent_path()) {
      const auto other = users.lower_bound(above);
      if (other == users.end() || other->first != above || other->second == name) continue;
      warnings->push_back(
          fmt::format("resources '{}' and '{}' both checkpoint {}. Remove the path from one of them",
                      other->second, name, path.string()));
      break;
    }
}

}  // namespace

std::string conflicting_resource(const Tree& tree, const std::string& resource, const failover::Claim& claim,
                                 NodeSet owners) {
  for (const auto& other : tree.children("resources"))
    if (other != resource && failover::claim_of(tree, other).object == claim.object &&
        !failover::belongs_to_instance(tree, other) && collides(tree, claim, owners, other))
      return other;
  for (const auto& [object, other] : failover::former_claims(tree))
    if (defined_as(tree, other) != resource && object == claim.object && collides(tree, claim, owners, other))
      return other;
  return {};
}

std::string unfenced_mount_warning(const std::string& resource) {
  return fmt::format(
      "file system '{}' depends on no physical-disk, so no reservation protects it from a node that hangs. "
      "Add its disk: holdfast resource set {} Dependencies=DISK",
      resource, resource);
}

std::vector<std::string> unsafe_settings(const Tree& tree) {
  std::vector<std::string> warnings = owner_conflicts(tree);
  add_shared_paths(tree, &warnings);
  for (auto& warning : lost_routes_warnings(tree)) warnings.push_back(std::move(warning));
  auto claimed = failover::former_claims(tree);
  const bool shared = node_ids(tree).size() > 1;
  for (const auto& name : tree.children("resources")) {
    if (failover::belongs_to_instance(tree, name)) continue;
    if (shared && failover::is_unfenced_mount(tree, name)) warnings.push_back(unfenced_mount_warning(name));
    const failover::Claim claim = failover::claim_of(tree, name);
    if (claim.object.empty() || allows_sharing(tree, name, claim)) continue;
    for (auto [other, end] = claimed.equal_range(claim.object); other != end; ++other) {
      const NodeSet owners = claim.uniqueness == Uniqueness::node ? nodes_running(tree, name) : NodeSet();
      if (defined_as(tree, other->second) == name || !collides(tree, claim, owners, other->second)) continue;
      const bool former = failover::claim_of(tree, other->second).object != claim.object;
      warnings.push_back(fmt::format(
          "resources '{}' and '{}' have the same {}{}", other->second, name, claim.description,
          former ? " until '" + other->second + "' is restarted" : ". Change or delete one of them"));
      break;
    }
    claimed.emplace(claim.object, name);
  }
  return warnings;
}

std::string new_unsafe_settings(const Tree& before, const Tree& after) {
  const auto old_warnings = unsafe_settings(before);
  const std::set<std::string> known(old_warnings.begin(), old_warnings.end());
  std::string text;
  for (const auto& warning : unsafe_settings(after))
    if (!known.contains(warning)) text.append(text.empty() ? "Warning: " : "; ").append(warning);
  return text;
}

}  // namespace holdfast::core
