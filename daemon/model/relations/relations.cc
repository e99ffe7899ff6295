#include "model/relations/relations.h"

#include <algorithm>

#include "base/strings.h"
#include "model/properties/fields.h"
#include "model/relations/parallel.h"

namespace holdfast::core::failover {
namespace {

constexpr std::string_view relation_properties[] = {group::Requires,  group::SameNodeAs,
                                                    group::ApartFrom, group::PreferApartFrom,
                                                    group::Parallel,  group::InstanceOf};

}  // namespace

bool is_relation_property(std::string_view name) {
  return is_in(name, relation_properties);
}

bool has_relations(const Tree::Key& group) {
  return std::ranges::any_of(relation_properties, [&](std::string_view name) {
    const Value* value = group.find(name);
    return value != nullptr &&
           (value->number() != 0 || !value->text().empty() || value->list().items_size() != 0);
  });
}

std::string leader_of(const Tree& tree, std::string group) {
  for (size_t step = 0; step < relation_depth_max; ++step) {
    std::string next = tree.get(group_path(group), group::SameNodeAs);
    if (next.empty()) break;
    group = std::move(next);
  }
  return group;
}

Relations::Relations(const Tree& tree) {
  tree.visit_children("groups", [&](std::string_view name, const Tree::Key& key) {
    if (has_relations(key)) add(tree, std::string(name), key);
  });
  for (const auto& [name, links] : links_) set_depth(name, relation_depth_max);
}

void Relations::add(const Tree& tree, const std::string& name, const Tree::Key& key) {
  GroupLinks& own = links_[name];
  if (key.get(group::Parallel)) return;
  own.definition = key.get(group::InstanceOf);
  if (!own.definition.empty()) links_[own.definition].instances.push_back(name);
  for (const auto& other : key.get(group::Requires)) {
    if (!is_parallel(tree, other)) {
      own.required.push_back(other);
      continue;
    }
    const NodeSet nodes =
        own.definition.empty() ? instance_nodes(tree, other) : NodeSet::of(NodeId{key.get(group::Owner)});
    for (const NodeId node : nodes) own.required.push_back(instance_name(tree, other, node));
  }
  for (const auto& other : own.required) links_[other].dependents.push_back(name);
  if (const std::string followed = key.get(group::SameNodeAs); !followed.empty()) {
    links_[followed].is_followed = true;
    own.leader = leader_of(tree, name);
    links_[own.leader].followers.push_back(name);
  }
  own.apart_from = key.get(group::ApartFrom);
  for (const auto& other : own.apart_from) links_[other].displaces.push_back(name);
  own.avoids = key.get(group::PreferApartFrom);
  for (const auto& other : own.avoids) links_[other].avoided_by.push_back(name);
}

size_t Relations::set_depth(const std::string& group, size_t limit) {
  GroupLinks& own = links_.at(group);
  if (own.depth != 0 || limit == 0) return own.depth;
  const auto follow = [&](const std::string& other) {
    own.depth = std::max(own.depth, set_depth(other, limit - 1) + 1);
  };
  if (!own.leader.empty()) follow(own.leader);
  std::ranges::for_each(own.apart_from, follow);
  std::ranges::for_each(own.avoids, follow);
  return own.depth;
}

const GroupLinks& Relations::of(std::string_view group) const {
  static const GroupLinks none;
  const auto found = links_.find(group);
  return found == links_.end() ? none : found->second;
}

const std::string& Relations::placed_with(const std::string& group) const {
  const std::string& leader = of(group).leader;
  return leader.empty() ? group : leader;
}

std::vector<std::string> Relations::unit_of(const std::string& group) const {
  const std::string& leader = placed_with(group);
  std::vector<std::string> unit = of(leader).followers;
  unit.insert(unit.begin(), leader);
  return unit;
}

}  // namespace holdfast::core::failover
