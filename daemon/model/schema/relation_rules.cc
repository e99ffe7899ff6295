#include "model/schema/relation_rules.h"

#include <algorithm>
#include <map>
#include <set>

#include "base/text/shell_word.h"
#include "model/properties/fields.h"
#include "model/properties/property.h"
#include "model/relations/dependency_graph.h"
#include "model/relations/parallel.h"
#include "model/relations/relations.h"
#include "model/schema/objects.h"

namespace holdfast::core {
namespace {

using GroupNames = std::vector<std::string>;

// Leaves room for '@' and the name of a node.
constexpr size_t parallel_name_bytes_max = TreeLimits::name_bytes_max - objects::object_name_bytes_max - 1;

std::unexpected<Error> not_allowed(std::string why, std::string hint) {
  return fail(ErrorCode::invalid_argument, std::move(why), 0, std::move(hint));
}

GroupNames named_in(const Tree::Key& key, std::string_view property) {
  const std::string single = key.text(property);
  return single.empty() ? key.list(property) : GroupNames{single};
}

// The groups that have relations of their own, without instances.
GroupNames related_groups(const Tree& tree) {
  GroupNames names;
  tree.visit_children("groups", [&](std::string_view name, const Tree::Key& key) {
    if (failover::has_relations(key) && key.find(group::InstanceOf) == nullptr) names.emplace_back(name);
  });
  return names;
}

Status check_named_groups(const Tree& tree, const std::string& name, std::string_view property) {
  std::set<std::string> seen;
  for (const auto& other : named_in(tree.key(group_path(name)), property)) {
    const std::string subject = fmt::format("{} of group '{}' names '{}'", property, name, other);
    if (!valid_component(other) || !tree.exists(group_path(other)))
      return fail(ErrorCode::not_found, subject + ", which does not exist", 0,
                  "List the groups with: holdfast group list");
    if (other == name) return not_allowed(subject + ", which is the group itself", "Name another group");
    if (!seen.insert(other).second) return not_allowed(subject + " twice", "Name each group once");
    if (failover::is_instance(tree, other))
      return not_allowed(subject + ", which is an instance",
                         fmt::format("Name the parallel group '{}'", failover::definition_name(other)));
    if (property != group::Requires && failover::is_parallel(tree, other))
      return not_allowed(
          subject + ", which is parallel",
          "Use Requires to run beside an instance, or PossibleOwners to keep the groups apart");
    if (failover::is_parallel(tree, name) && !failover::is_parallel(tree, other))
      return not_allowed(
          subject + ", whose failover would restart the instances on all nodes",
          "Use Dependencies for the start order. A parallel group can require only parallel groups");
  }
  return {};
}

Status check_parallel_group(const Tree& tree, const std::string& name) {
  const Tree::Key& key = tree.key(group_path(name));
  for (const auto property :
       Names{group::SameNodeAs, group::ApartFrom, group::PreferApartFrom, group::PreferredOwners,
             group::AntiAffinityClassNames, group::HealthProgram})
    if (!named_in(key, property).empty())
      return not_allowed(
          fmt::format("group '{}' is parallel and never moves, so it cannot have {}", name, property),
          "Choose its nodes with the PossibleOwners of a resource");
  if (key.get(group::AwaitReset))
    return not_allowed(
        fmt::format("group '{}' is parallel and never fails over, so it cannot have AwaitReset", name),
        "Set AwaitReset on the failover groups that require it");
  auto names = tree.resources_of(name);
  for (const auto& resource : names) {
    const Tree::Key& values = tree.key(resource_path(resource));
    if (const std::string type = values.get(resource::Type); needs_one_owner(type))
      return not_allowed(
          fmt::format("resource '{}' has type {}, which cannot run on several nodes, and group "
                      "'{}' is parallel",
                      resource, type, name),
          fmt::format("Put the resource into another group with Requires={}", shell_word(name)));
    if (!values.get(resource::CheckpointFiles).empty())
      return not_allowed(
          fmt::format("resource '{}' has CheckpointFiles, but its group '{}' is parallel and never "
                      "moves",
                      resource, name),
          "Remove CheckpointFiles");
  }
  names.push_back(name);
  for (const auto& object : names)
    if (object.size() > parallel_name_bytes_max)
      return not_allowed(fmt::format("the name '{}' is too long for a parallel group", object),
                         fmt::format("Use at most {} bytes", parallel_name_bytes_max));
  return {};
}

// All names of the form DEFINITION@... are kept free, because a node of any name can be added later.
Status check_instance_names(const Tree& tree, const GroupNames& related) {
  std::set<std::string> definitions;
  for (const auto& name : related) {
    if (!failover::is_parallel(tree, name)) continue;
    definitions.insert(to_lower_ascii(group_path(name)));
    for (const auto& resource : tree.resources_of(name))
      definitions.insert(to_lower_ascii(resource_path(resource)));
  }
  for (const std::string root : {"groups", "resources"})
    for (const auto& name : tree.children(root)) {
      if (name.find('@') == std::string::npos ||
          (root == "groups" ? failover::is_instance(tree, name) : failover::belongs_to_instance(tree, name)))
        continue;
      if (const std::string prefix = failover::definition_name(name);
          definitions.contains(to_lower_ascii(root + "/" + prefix)))
        return not_allowed(fmt::format("the name '{}' is reserved for an instance of '{}'", name, prefix),
                           "Choose another name");
    }
  return {};
}

Status check_followers(const Tree& tree, const GroupNames& related) {
  std::map<std::pair<std::string, std::string>, std::string> classes;  // by leader and class
  for (const auto& name : related) {
    const Tree::Key& key = tree.key(group_path(name));
    if (key.get(group::SameNodeAs).empty()) continue;
    const std::string leader = failover::leader_of(tree, name);
    for (const auto& property : {group::ApartFrom, group::PreferApartFrom})
      if (!key.get(property).empty())
        return not_allowed(fmt::format("group '{}' follows group '{}' (SameNodeAs), so it cannot have {}",
                                       name, leader, property.name),
                           fmt::format("Set {} on group '{}'", property.name, leader));
    for (const auto& member : {leader, name})
      for (const auto& shared : tree.get(group_path(member), group::AntiAffinityClassNames))
        if (const auto& first = classes.try_emplace({leader, shared}, member).first->second; first != member)
          return not_allowed(
              fmt::format("groups '{}' and '{}' run on the same node (SameNodeAs), but share the "
                          "anti-affinity class '{}'",
                          first, member, shared),
              "Remove SameNodeAs or the class");
  }
  return {};
}

failover::DependencyGraph graph_of(const Tree& tree, const GroupNames& names, Names properties) {
  return {names, [&](size_t i) {
            GroupNames all;
            for (const auto property : properties)
              std::ranges::move(named_in(tree.key(group_path(names[i])), property), std::back_inserter(all));
            return all;
          }};
}

Status check_chains(const Tree& tree, const GroupNames& names, Names properties, const char* hint) {
  const auto graph = graph_of(tree, names, properties);
  if (const std::string cycle = graph.cycle(names); !cycle.empty())
    return not_allowed(fmt::format("the relations ({}) would form a cycle: {}", join(properties), cycle),
                       hint);
  std::vector<size_t> depth(names.size());
  for (const size_t i : graph.providers_first) {
    for (const size_t provider : graph.providers[i]) depth[i] = std::max(depth[i], depth[provider] + 1);
    if (depth[i] > failover::relation_depth_max)
      return not_allowed(fmt::format("group '{}' would begin a chain of more than {} relations", names[i],
                                     failover::relation_depth_max),
                         "Put resources that belong together into one group");
  }
  return {};
}

Status check_cycles(const Tree& tree) {
  const GroupNames names = tree.children("groups");
  RETURN_IF_ERROR(check_chains(tree, names, {group::Requires}, "Remove one of these relations"));
  RETURN_IF_ERROR(
      check_chains(tree, names, {group::SameNodeAs, group::ApartFrom, group::PreferApartFrom},
                   "Remove one of these relations. Set a relation only on the group that gives way"));
  // Otherwise a group could displace a group without which it cannot run.
  RETURN_IF_ERROR(check_chains(tree, names, {group::Requires, group::ApartFrom},
                               "Set ApartFrom on the group that has Requires"));
  // A raw transaction of an earlier release could store a cycle of Dependencies.
  if (!graph_of(tree, names, {group::Dependencies}).cycle(names).empty()) return {};
  if (const auto cycle = graph_of(tree, names, {group::Requires, group::Dependencies}).cycle(names);
      !cycle.empty())
    return not_allowed(fmt::format("the relations (Requires, Dependencies) would form a cycle: {}", cycle),
                       "Remove one of these relations");
  return {};
}

// The possible owners of a group on which all required parallel groups can run too.
class UsableNodes {
 public:
  explicit UsableNodes(const Tree& tree) : tree_(tree) {}

  NodeSet of(const std::string& name) {
    const auto [known, is_new] = known_.try_emplace(name);
    if (!is_new) return known->second;
    NodeSet nodes = objects::possible_owners(tree_, name);
    for (const auto& other : tree_.get(group_path(name), group::Requires))
      if (failover::is_parallel(tree_, other)) nodes = nodes & of(other);
    return known->second = nodes;
  }

 private:
  const Tree& tree_;
  std::map<std::string, NodeSet> known_;
};

}  // namespace

bool needs_one_owner(const std::string& type) {
  const TypeTraits traits = traits_of(type);
  return traits.disk_fenced || traits.fenced_by_provider || !traits.needs.empty() ||
         std::ranges::any_of(all_properties(), [&](const Property& property) {
           return property.type == type && property.uniqueness == Uniqueness::cluster;
         });
}

Status check_relations(const Tree& tree) {
  const GroupNames related = related_groups(tree);
  if (related.empty()) return {};
  for (const auto& name : related) {
    if (failover::is_parallel(tree, name)) RETURN_IF_ERROR(check_parallel_group(tree, name));
    for (const auto property :
         Names{group::Requires, group::SameNodeAs, group::ApartFrom, group::PreferApartFrom})
      RETURN_IF_ERROR(check_named_groups(tree, name, property));
  }
  RETURN_IF_ERROR(check_instance_names(tree, related));
  RETURN_IF_ERROR(check_cycles(tree));
  return check_followers(tree, related);
}

std::vector<std::string> owner_conflicts(const Tree& tree) {
  const GroupNames related = related_groups(tree);
  std::vector<std::string> conflicts;
  UsableNodes usable(tree);
  std::map<std::string, NodeSet> common;  // by leader
  const auto nodes_of = [&](const std::string& name) -> NodeSet& {
    const std::string leader = failover::leader_of(tree, name);
    return common.try_emplace(leader, usable.of(leader)).first->second;
  };
  for (const auto& name : related) {
    NodeSet& nodes = nodes_of(name);
    if (usable.of(name).empty())
      conflicts.push_back(
          fmt::format("no possible owner of group '{}' can run the parallel groups that it requires", name));
    else if ((nodes & usable.of(name)).empty())
      conflicts.push_back(
          fmt::format("group '{}' has no possible owner in common with the groups that it runs "
                      "with (SameNodeAs)",
                      name));
    else
      nodes = nodes & usable.of(name);
  }
  for (const auto& name : related)
    for (const auto& other : tree.get(group_path(name), group::ApartFrom))
      if ((nodes_of(name) | nodes_of(other)).size() == 1)
        conflicts.push_back(fmt::format(
            "groups '{}' and '{}' must run apart, but have only one possible owner", name, other));
  return conflicts;
}

Status check_owner_conflicts(const Tree& before, const Tree& after) {
  const auto conflicts = owner_conflicts(after);
  if (conflicts.empty()) return {};
  const auto earlier = owner_conflicts(before);
  const std::set<std::string> known(earlier.begin(), earlier.end());
  for (const auto& conflict : conflicts)
    if (!known.contains(conflict))
      return not_allowed(conflict, "Change PossibleOwners, or remove the relation");
  return {};
}

}  // namespace holdfast::core
