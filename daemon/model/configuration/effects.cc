#include "model/configuration/effects.h"

#include "model/condition/group_condition.h"
#include "model/condition/holds.h"
#include "model/relations/parallel.h"
#include "model/schema/objects.h"
#include "model/state/group_state.h"

namespace holdfast::core {
namespace {

void add(Effects* effects, const char* kind, const std::string& object, std::string text) {
  api::Effect& effect = effects->emplace_back();
  effect.set_kind(kind);
  effect.set_object(object);
  effect.set_text(std::move(text));
}

std::string defined_group(const Tree& tree, const std::string& group) {
  return failover::is_instance(tree, group) ? failover::definition_name(group) : group;
}

// Returns the first group that `group` requires, also indirectly, and for which `matches` is true.
std::string find_required(const failover::Conditions& conditions, const std::string& group,
                          const std::function<bool(const std::string&)>& matches) {
  using Visit = failover::Conditions::Visit;
  std::string found;
  conditions.walk_required(group, [&](const std::string& name) {
    if (name != group && matches(name)) found = name;
    return found.empty() ? Visit::descend : Visit::stop;
  });
  return found;
}

// Returns for each resource why it does not run, or an empty string. An instance gets the changes of its
// parallel group, which sorts before it, only in a later update.
std::map<std::string, std::string> hindrances(const ComparedDatabase& database) {
  const Tree& tree = database.tree;
  const failover::Conditions conditions(tree, {});
  std::map<std::string, std::string> found;
  for (const auto& group : tree.children("groups")) {
    const auto facts = failover::read_group(tree, group);
    const std::string defined = defined_group(tree, group);
    const std::string offline =
        find_required(conditions, defined, [&](const auto& name) { return !conditions.of(name).is_wanted; });
    std::string cause = database.stop_causes.contains(group) ? database.stop_causes.at(group) : "";
    if (!offline.empty()) cause = fmt::format("the required group '{}' is offline", offline);
    if (defined != group && !objects::possible_owners(tree, defined).contains(facts.owner))
      cause = "the node is not a possible owner";
    for (const auto& name : tree.resources_of(group))
      found[name] = objects::wanted_online(tree, name) ? "a dependency is offline"
                    : failover::is_held(tree.key(resource_path(name)))
                        ? describe_hold(tree, name).cause
                        : "the resource is set to stay offline";
    for (const auto& name : failover::wanted_resources(tree, facts))
      found[name] = cause.empty() && defined != group ? found[failover::definition_name(name)] : cause;
  }
  return found;
}

// Returns the resources that must wait for a new dependency, also indirectly, each with a verb.
std::map<std::string, const char*> interrupted(const Tree& before, const Tree& after, NodeSet members) {
  std::map<std::string, const char*> resources;
  std::set<std::string> groups;
  for (const auto& group : after.children("groups")) {
    const std::string defined = defined_group(after, group), suffix = group.substr(defined.size());
    std::set<std::string> staying;
    for (const auto& name : failover::wanted_resources(after, failover::read_group(after, defined))) {
      if (resource_state(before, name + suffix, members) != ResourceState::online) continue;
      if (failover::are_needs_met(after, name, staying)) {
        staying.insert(name);
      } else {
        resources[name + suffix] = "stops";
        groups.insert(defined);
      }
    }
  }
  const failover::Conditions conditions(after, members);
  for (const auto& group : groups.empty() ? std::vector<std::string>() : after.children("groups"))
    if (!find_required(conditions, group, [&](const auto& name) { return groups.contains(name); }).empty())
      for (const auto& name : after.resources_of(group)) resources.emplace(name, "may stop");
  return resources;
}

}  // namespace

Effects effects_of(const ComparedDatabase& before, const ComparedDatabase& after,
                   std::optional<NodeSet> members) {
  Effects effects;
  const auto old_causes = hindrances(before), new_causes = hindrances(after);
  const auto waiting = interrupted(before.tree, after.tree, members.value_or(NodeSet()));
  for (const auto& [name, old_cause] : old_causes) {
    const bool runs = members ? !is_in(resource_state(before.tree, name, *members),
                                       std::array{ResourceState::offline, ResourceState::failed})
                              : old_cause.empty() && !failover::belongs_to_instance(before.tree, name);
    if (!runs) continue;
    const auto cause = new_causes.find(name);
    if (cause == new_causes.end() || (!cause->second.empty() && cause->second != old_cause))
      add(&effects, effect::stops, name,
          fmt::format("resource '{}' stops, because {}", name,
                      cause == new_causes.end() ? "the resource is deleted" : cause->second));
    else if (waiting.contains(name))
      add(&effects, effect::stops, name,
          fmt::format("resource '{}' {} until a new dependency is online", name, waiting.at(name)));
  }
  std::map<std::string, bool> is_running;  // by group, because each answer reads all of its resources
  for (const auto& [name, cause] : new_causes) {
    const auto old = old_causes.find(name);
    if ((old != old_causes.end() && old->second.empty()) || failover::belongs_to_instance(after.tree, name))
      continue;
    const auto group = failover::read_group(after.tree, after.tree.get(resource_path(name), resource::Group));
    const bool awaits_only_files =
        old == old_causes.end() && objects::wished_online(after.tree, name) &&
        after.tree.get(resource_path(name), resource::StartHolds) == std::vector<std::string>{hold::files};
    if (!is_running.contains(group.name))
      is_running[group.name] = failover::is_running(after.tree, group.name, members.value_or(NodeSet()));
    const bool is_misplaced = is_running.at(group.name) &&
                              !objects::possible_owners(after.tree, std::vector{name}).contains(group.owner);
    if ((cause.empty() || awaits_only_files) && !group.failed && !is_misplaced)
      add(&effects, effect::starts, name, fmt::format("resource '{}' starts", name));
  }
  return effects;
}

Effects lasting_changes(const Tree& then, const Tree& present) {
  Effects effects;
  const auto stays = [&](const char* kind, const std::string& name, const std::string& state) {
    add(&effects, effect::stays, name, fmt::format("{} '{}' {}", kind, name, state));
  };
  if (then.get("cluster", cluster::Id) == present.get("cluster", cluster::Id)) {
    for (const auto& node : all_nodes(then))
      if (node_named(present, node.name).is_none()) stays("node", node.name, "stays evicted");
    for (const auto& node : all_nodes(present)) {
      const auto addresses = present.get(node.key, node::Addresses);
      if (!then.exists(node.key))
        stays("node", node.name, "was added or replaced later, and stays");
      else if (addresses != then.get(node.key, node::Addresses))
        stays("node", node.name, "keeps its addresses " + join(addresses));
      if (const bool is_paused = present.get(node.key, node::Paused);
          is_paused != then.get(node.key, node::Paused))
        stays("node", node.name, is_paused ? "stays paused" : "is not paused again");
    }
  }
  for (const auto& name : then.children("resources")) {
    const std::string key = resource_path(name);
    if (!present.exists(key) || failover::belongs_to_instance(present, name)) continue;
    if (const bool is_wished = objects::wished_online(present, name);
        is_wished != objects::wished_online(then, name))
      stays("resource", name, is_wished ? "stays set to run" : "stays set to be offline");
  }
  return effects;
}

}  // namespace holdfast::core
