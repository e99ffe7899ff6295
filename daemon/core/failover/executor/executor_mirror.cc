// Commits the records that plug-ins wait for. See docs/internals/protocols/mirror.md.
#include "base/mirror_record.h"
#include "core/failover/executor/executor.h"
#include "model/mirror/mirror.h"
#include "model/properties/fields.h"
#include "model/state/parameters.h"
#include "model/state/storage_stack.h"

namespace holdfast::core {

void Executor::add_mirror_parameters(const std::string& name, monitor::Order* order) const {
  const Tree& tree = host_.database();
  if (!failover::commits_mirror_records(tree)) return;
  add_parameter("Guarantee", failover::dependents_use_mirror_gate(tree, name) ? "1" : "0", order);
  const auto witnesses = tree.get("cluster", cluster::Witnesses);
  add_parameter("Quorum", witnesses.empty() ? host_.quorum_device() : join(witnesses, "\n"), order);
  add_parameter("Survivor", failover::requested_survivor(tree, name, host_.wall_time_ms()), order);
}

uint64_t Executor::survivor_request(const std::string& name) const {
  const Tree& tree = host_.database();
  if (failover::requested_survivor(tree, name, host_.wall_time_ms()).empty()) return 0;
  return tree.get(resource_path(name), resource::SurvivorRequestedAt);
}

bool Executor::has_new_record(const std::string& name, const Local& local) const {
  const std::string chosen = local.machine.chosen();
  if (chosen.empty() || chosen == host_.database().get(resource_path(name), resource::Chosen)) return false;
  // M5: a start must not grant a request that has ended.
  return online(local) || local.start.survivor_request == 0 ||
         local.start.survivor_request == survivor_request(name);
}

// Returns true if the edit has got a new value of Chosen.
bool Executor::add_record(Edit& edit, const std::string& name, const Local& local) const {
  if (!has_new_record(name, local)) return false;
  const std::string path = resource_path(name);
  if (!online(local) && local.start.survivor_request != 0)
    edit.require_equal(path, resource::SurvivorRequestedAt, local.start.survivor_request);  // M5
  edit.set(path, resource::Chosen, local.machine.chosen());
  return true;
}

// M5. Call this when the state of a resource changes.
void Executor::end_survivor_request(Edit& edit, const std::string& name, ResourceState state) const {
  const Tree& tree = host_.database();
  if (state == ResourceState::online || state == ResourceState::failed)
    failover::end_survivor_request(tree, name, &edit);
  if (state != ResourceState::failed) return;
  if (const std::string mirror = failover::mirror_of(tree, name);
      !mirror.empty() && tree.get(resource_path(mirror), resource::SurvivorRequest) == name)
    failover::end_survivor_request(tree, mirror, &edit);
}

// True if the resource must not start yet, although one alternative of each dependency is online.
bool Executor::awaits_provider(const failover::ResourceFacts& resource) const {
  const Tree& tree = host_.database();
  if (const auto half = locals_.find(failover::requested_survivor(tree, resource.name, host_.wall_time_ms()));
      half != locals_.end())
    return !online(half->second);
  // The plug-in of an adopted monitor may be too old to wait for the withdrawal of the guarantee.
  const auto is_withdrawing = [&](const std::string& name) {
    const auto provider = locals_.find(name);
    return provider != locals_.end() && has_new_record(name, provider->second) &&
           MirrorRecord::parse(provider->second.machine.chosen()).current.empty() &&
           !MirrorRecord::parse(tree.get(resource_path(name), resource::Chosen)).current.empty();
  };
  return alternative_comes(resource) || std::ranges::any_of(resource.dependencies, is_withdrawing);
}

}  // namespace holdfast::core
