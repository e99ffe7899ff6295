#include "model/condition/group_condition.h"

#include <algorithm>

#include "model/fencing/resets.h"
#include "model/relations/dependency_graph.h"
#include "model/relations/parallel.h"
#include "model/state/group_state.h"
#include "model/state/node_maintenance.h"

namespace holdfast::core::failover {

bool are_needs_met(const Tree& tree, const std::string& resource, const std::set<std::string>& providers) {
  return std::ranges::all_of(
      tree.get(resource_path(resource), resource::Dependencies), [&](const auto& need) {
        return std::ranges::any_of(alternatives(need),
                                   [&](const auto& name) { return providers.contains(name); });
      });
}

std::vector<std::string> wanted_resources(const Tree& tree, const GroupFacts& group) {
  const auto names = tree.resources_of(group.name);
  const auto needs_of = [&](size_t i) { return tree.get(resource_path(names[i]), resource::Dependencies); };
  const DependencyGraph graph(names, [&](size_t i) { return providers_named(needs_of(i)); });
  std::set<std::string> found;
  std::vector<std::string> ordered;
  for (const size_t i : graph.providers_first)
    if (is_switched_on(tree.key(resource_path(names[i])), group.persistent) &&
        are_needs_met(tree, names[i], found))
      found.insert(ordered.emplace_back(names[i]));
  return ordered;
}

bool should_run(const Tree& tree, const std::string& group) {
  const GroupFacts facts = read_group(tree, group);
  return !facts.failed && !wanted_resources(tree, facts).empty();
}

bool is_running(const Tree& tree, const std::string& group, NodeSet members) {
  return std::ranges::any_of(tree.resources_of(group), [&](const std::string& name) {
    return !is_in(resource_state(tree, name, members),
                  std::array{ResourceState::offline, ResourceState::failed});
  });
}

bool leaves_owner(const Tree& tree, const GroupFacts& group, NodeSet members) {
  return stops_its_groups(tree, group.owner) ||
         (!group.maintenance && members.contains(group.owner) && (group.moving() || group.failover_wanted()));
}

GroupCondition Conditions::read(const std::string& group) const {
  using Kind = Hindrance::Kind;
  const GroupFacts facts = read_group(tree_, group);
  const auto in_order = wanted_resources(tree_, facts);
  const std::set<std::string> wanted(in_order.begin(), in_order.end());
  GroupCondition found{.is_wanted = !wanted.empty(),
                       .has_failed = facts.failed,
                       .in_maintenance = facts.maintenance,
                       .runs = is_running(tree_, group, members_),
                       .down = {}};
  bool is_any_online = false, is_interrupted = false;
  for (const auto& name : tree_.resources_of(group)) {
    const ResourceCondition resource = condition_of(tree_, facts, name, members_);
    found.has_failure_in_place = found.has_failure_in_place || resource.run == Run::failed_in_place;
    if (!wanted.contains(name)) continue;
    is_any_online = is_any_online || resource.run == Run::online || resource.in_maintenance;
    is_interrupted = is_interrupted || resource.is_interrupted();
    if (resource.run == Run::failed_in_place && !resource.in_maintenance && !resource.is_excused)
      found.down = {Kind::failed_in_place, group, name};
  }
  const bool has_owner = members_.contains(facts.owner) || in_maintenance(tree_, facts.owner);
  found.serves = has_owner && (facts.maintenance || (!facts.failed && is_any_online && !is_interrupted));
  if (facts.failed || !found.is_wanted || !has_owner)
    found.down = {facts.failed ? Kind::failed : !found.is_wanted ? Kind::not_wanted : Kind::no_owner, group};
  if (!is_parallel(tree_, group)) return found;
  found.down = {found.is_wanted ? Kind::no_instance : Kind::not_wanted, group};
  for (const NodeId node : members_)
    if (!of(instance_name(tree_, group, node)).down) found.down.reset();
  return found;
}

const GroupCondition& Conditions::of(const std::string& group) const {
  const auto known = conditions_.find(group);
  return known != conditions_.end() ? known->second : conditions_.emplace(group, read(group)).first->second;
}

bool Conditions::walk_required(const std::string& group,
                               const std::function<Visit(const std::string&)>& visit) const {
  std::set<std::string> seen{group};
  for (std::vector<std::string> open{group}; !open.empty();) {
    const std::string name = std::move(open.back());
    open.pop_back();
    const Visit next = visit(name);
    if (next == Visit::stop) return true;
    if (next == Visit::skip) continue;
    for (auto& required : tree_.get(group_path(name), group::Requires))
      if (seen.insert(required).second) open.push_back(std::move(required));
  }
  return false;
}

const std::optional<Hindrance>& Conditions::required_down(const std::string& group) const {
  const auto [entry, is_new] = required_down_.try_emplace(group);
  std::optional<Hindrance>& found = entry->second;
  if (is_new)
    walk_required(group, [&](const std::string& name) {
      if (name != group) found = of(name).down;
      return found ? Visit::stop : Visit::descend;
    });
  return found;
}

bool Conditions::is_required_interrupted(const GroupFacts& group) const {
  return std::ranges::any_of(tree_.get(group_path(group.name), group::Requires), [&](const auto& name) {
    const GroupCondition& other = of(group_on(tree_, name, group.owner));
    return !other.serves && (other.has_failed || other.is_wanted);
  });
}

bool Conditions::takes_room(const std::string& group) const {
  const GroupCondition& own = of(group);
  return own.has_failed || own.in_maintenance || required_down(group) ? own.runs : own.is_wanted;
}

}  // namespace holdfast::core::failover
