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

// Returns for each resource why it does not run, or an empty string.
std::map<std::string, std::string> hindrances(const ComparedDatabase& database) {
  const Tree& tree = database.tree;
  std::map<std::string, std::string> found;
  for (const auto& group : tree.children("groups")) {
    const auto facts = failover::read_group(tree, group);
    const auto related = database.stop_causes.find(group);
    for (const auto& name : tree.resources_of(group))
      found[name] = objects::wanted_online(tree, name) ? "it depends on a resource that is offline"
                    : failover::is_held(tree.key(resource_path(name))) ? describe_hold(tree, name).cause
                                                                       : "it is set to stay offline";
    // An instance gets the changes of its parallel group, which sorts before it, only in a later update.
    const bool is_instance = failover::is_instance(tree, group);
    const bool is_retired =
        is_instance &&
        !objects::possible_owners(tree, failover::definition_name(group)).contains(facts.owner);
    for (const auto& name : failover::wanted_resources(tree, facts))
      found[name] = related != database.stop_causes.end() ? related->second
                    : is_retired                          ? "its node is not a possible owner"
                    : is_instance                         ? found[failover::definition_name(name)]
                                                          : "";
  }
  return found;
}

// True if a running resource must wait for a new dependency that does not run yet.
bool awaits_dependency(const Tree& before, const Tree& after, const std::string& name, NodeSet members) {
  const bool is_copy = failover::belongs_to_instance(before, name);
  const std::string defined = is_copy ? failover::definition_name(name) : name;
  const auto needs = after.get(resource_path(defined), resource::Dependencies);
  if (needs == before.get(resource_path(defined), resource::Dependencies)) return false;
  std::set<std::string> online;
  for (const auto& provider : failover::providers_named(needs))
    if (resource_state(before, provider + name.substr(defined.size()), members) == ResourceState::online)
      online.insert(provider);
  return !failover::are_needs_met(after, defined, online);
}

}  // namespace

Effects effects_of(const ComparedDatabase& before, const ComparedDatabase& after,
                   std::optional<NodeSet> members) {
  Effects effects;
  const auto old_causes = hindrances(before), new_causes = hindrances(after);
  for (const auto& [name, old_cause] : old_causes) {
    const bool runs = members ? !is_in(resource_state(before.tree, name, *members),
                                       std::array{ResourceState::offline, ResourceState::failed})
                              : old_cause.empty() && !failover::belongs_to_instance(before.tree, name);
    if (!runs) continue;
    const auto cause = new_causes.find(name);
    if (cause == new_causes.end() || (!cause->second.empty() && cause->second != old_cause))
      add(&effects, effect::stops, name,
          fmt::format("resource '{}' stops, because {}", name,
                      cause == new_causes.end() ? "it is deleted" : cause->second));
    else if (members && awaits_dependency(before.tree, after.tree, name, *members))
      add(&effects, effect::stops, name,
          fmt::format("resource '{}' stops until its new dependency is online", name));
  }
  for (const auto& [name, cause] : new_causes) {
    const auto old = old_causes.find(name);
    const std::string group = group_path(after.tree.get(resource_path(name), resource::Group));
    const bool awaits_only_files = has_hold(after.tree, name, hold::files) &&
                                   !has_hold(after.tree, name, hold::owner) &&
                                   objects::wished_online(after.tree, name);
    if ((cause.empty() || (awaits_only_files && old == old_causes.end())) &&
        (old == old_causes.end() || !old->second.empty()) && !after.tree.get(group, group::Failed) &&
        !failover::belongs_to_instance(after.tree, name))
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
