#include "model/condition/evidence.h"

#include <algorithm>
#include <charconv>

#include "base/crc32c.h"
#include "model/condition/group_condition.h"
#include "model/state/group_state.h"
#include "proto/published.h"

namespace holdfast::core {
namespace {

constexpr size_t digits = 8;  // of each fingerprint in CheckedGroups

class Checksum {
 public:
  void add(std::string_view text) {
    sum_ = crc32c(text.data(), text.size(), sum_);
    sum_ = crc32c("\n", 1, sum_);
  }
  void add(const Tree::Key& key, std::initializer_list<std::string_view> names) {
    for (const auto name : names) {
      const Value* value = key.find(name);
      add(value == nullptr ? "" : value->SerializeAsString());
    }
  }
  uint32_t sum() const { return sum_; }

 private:
  uint32_t sum_ = 0;
};

// The owner of a silent disk must know whether other nodes reach it. The checks of a unit compare a node with
// the values of its owner.
bool affects_checks(const std::string& published) {
  using namespace published_name;
  return std::ranges::any_of(std::initializer_list<std::string_view>{unreachable, unit_files, unit_package,
                                                                     config_files, needs, update},
                             [&](std::string_view name) { return published.starts_with(name); });
}

}  // namespace

GroupVersion version_of_group(const Tree& tree, const std::string& group) {
  const Tree::Key& key = tree.key(group_path(group));
  const auto resources = tree.resources_of(group);
  Checksum checksum;
  checksum.add(group);
  // A failed group is retried when a missing disk returns, so the nodes must first notice its absence.
  checksum.add(key, {group::PersistentState, group::HealthProgram, group::FailedSince});
  bool runs = false, is_pending = false;
  for (const auto& name : resources) {
    const Tree::Key& values = tree.key(resource_path(name));
    checksum.add(name);
    checksum.add(values, {resource::Type, resource::Dependencies, resource::PossibleOwners,
                          resource::PersistentState, resource::StartHolds, resource::CheckpointFiles});
    checksum.add(tree.exists(resource_path(name) + "/Checkpoints") ? "has files" : "");
    for (const auto& [parameter, value] : tree.key(parameters_path(name)).values) {
      checksum.add(parameter);
      checksum.add(value.SerializeAsString());
    }
    for (const auto& item : values.get(resource::Published))
      if (affects_checks(item)) checksum.add(item);
    const ResourceState state = resource_state(tree, name);
    runs = runs || state == ResourceState::online;
    is_pending = is_pending || state == ResourceState::online_pending;
  }
  const uint32_t settings = checksum.sum();
  checksum.add(key, {group::Generation});
  return {group, NodeId{key.get(group::Owner)}, settings, checksum.sum(),
          runs && key.get(group::MoveTo) == 0 && !key.get(group::Parallel) &&
              key.find(group::InstanceOf) == nullptr &&
              (!is_pending || derive_group_state(tree, group) != GroupState::pending)};
}

std::vector<GroupVersion> group_versions(const Tree& tree) {
  std::vector<GroupVersion> versions;
  for (const auto& name : tree.children("groups")) versions.push_back(version_of_group(tree, name));
  return versions;
}

bool awaits_needs(const Tree& tree, const std::string& resource) {
  const auto published = tree.get(resource_path(resource), resource::Published);
  const std::string awaited = published_value(published, published_name::awaited_needs);
  return !awaited.empty() && awaited != published_value(published, published_name::needs);
}

Evidence::Evidence(const Tree& tree, NodeId node)
    : node_(node), is_needed_(tree.get("cluster", cluster::FunctionalLevel) >= level_of_evidence) {
  const Tree::Key& key = tree.key(node_path(node));
  if (key.get(node::CheckedJoins) != key.get(node::Joins)) return;
  const std::string text = key.get(node::CheckedGroups);
  for (size_t at = 0; at + digits <= text.size(); at += digits)
    std::from_chars(text.data() + at, text.data() + at + digits, fingerprints_.emplace_back(), 16);
  std::ranges::sort(fingerprints_);
}

bool Evidence::covers(const GroupVersion& version) const {
  return std::ranges::binary_search(fingerprints_, version.fingerprint);
}

bool Evidence::lacks(const GroupVersion& version) const {
  return is_needed_ && version.needs_evidence && version.owner != node_ && !covers(version);
}

void write_evidence(const Tree& tree, NodeId node, const std::vector<GroupVersion>& checked, Edit* edit) {
  constexpr size_t bytes_max = 64'000;  // A value has 64 KiB.
  const Evidence stored(tree, node);
  if (std::ranges::none_of(checked, [&](const auto& version) { return stored.lacks(version); })) return;
  std::string text;
  for (const auto& version : checked)
    if (version.owner != node && (version.needs_evidence || stored.covers(version)) &&
        text.size() < bytes_max)
      text += fmt::format("{:08x}", version.fingerprint);
  const std::string path = node_path(node);
  const uint64_t joins = tree.get(path, node::Joins);
  if (text != tree.get(path, node::CheckedGroups) || joins != tree.get(path, node::CheckedJoins))
    edit->set(path, node::CheckedGroups, text).set(path, node::CheckedJoins, joins);
}

NodeSet unchecked_nodes(const Tree& tree, const std::vector<GroupVersion>& versions) {
  NodeSet nodes;
  for (const NodeId node : node_ids(tree)) {
    const Evidence evidence(tree, node);
    if (std::ranges::any_of(versions, [&](const auto& version) { return evidence.lacks(version); }))
      nodes.add(node);
  }
  return nodes;
}

}  // namespace holdfast::core
