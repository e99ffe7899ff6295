// The order in which the resources of a group start and stop (R2).
#include <algorithm>

#include "core/failover/executor/executor.h"
#include "model/properties/bounds.h"
#include "model/state/retries.h"
#include "model/state/storage_stack.h"

namespace holdfast::core {

using failover::GroupFacts;
using failover::ResourceFacts;

Executor::GroupRun Executor::read_run(const GroupFacts& group, const std::vector<std::string>& names,
                                      Instant now) {
  GroupRun run;
  run.group = group;
  run.resources.reserve(names.size());
  for (const auto& name : names) {
    run.locals.push_back(&locals_[name]);
    run.locals.back()->group = group.name;
    run.resources.push_back(failover::read_resource(host_.database(), name));
    if (Local& local = *run.locals.back(); active(local) && !local.start.settings)  // adopted
      local.start.restart = host_.database().get(resource_path(name), resource::RestartDone);
  }
  failover::order_nested_mounts(host_.database(), run.resources, [&](const ResourceFacts& outer) {
    return outer.persistent.value_or(group.persistent) || active(locals_[outer.name]);
  });
  failover::pair_mirror_halves(run.resources);
  run.graph = failover::DependencyGraph(names, [&](size_t i) {
    std::vector<std::string> providers;
    for (const auto& either : run.resources[i].needs)
      providers.insert(providers.end(), either.begin(), either.end());
    return providers;
  });
  ask_for_failover(group, run.resources);
  run.may_run = group_may_run(group) && !any_stuck(names);
  // A group that loses its storage stops. After any other failure, the rest runs until a move is admitted.
  const bool gives_up = failover_asked_.contains(group.name) || group.failover_wanted() ||
                        (group.failed && group.repair.empty());
  for (size_t i = 0; gives_up && i < names.size(); ++i)
    if (const ResourceFacts& resource = run.resources[i];
        run.locals[i]->machine.is<Machine::Exhausted>() && failover::is_storage(resource.type) &&
        resource.other_half.empty() && !failover::is_unproven(host_.database(), resource.name))
      run.may_run = false;
  run.awaits_dependents = dirty_groups_.relations().contains(group.name) && awaits_dependents(group, now);
  if (stops_for_relation(run)) run.may_run = false;
  for (const ResourceFacts& resource : run.resources)
    run.goals.push_back(run.may_run && resource.persistent.value_or(group.persistent) &&
                        !failover::is_kept_down(host_.database(), group, resource.name));
  apply_relations(run);
  // No resource outlives holdfastd, and a move that has begun must finish.
  run.overrides_maintenance = is_stopping() || (group.moving() && !group.maintenance);
  if (std::none_of(run.locals.begin(), run.locals.end(),
                   [](const Local* local) { return local->started_here; }))
    run.permission =
        failover::permission_to_start(host_.database(), names, host_.self(), host_.wall_time_ms());
  run.switched_off.resize(names.size());
  for (const size_t i : run.graph.providers_first)
    run.switched_off[i] = !run.resources[i].persistent.value_or(group.persistent) ||
                          std::ranges::any_of(run.resources[i].needs, [&](const auto& either) {
                            return std::ranges::all_of(either, [&](const std::string& name) {
                              const auto provider = run.graph.index.find(name);
                              return provider == run.graph.index.end() || run.switched_off[provider->second];
                            });
                          });
  run.sound.resize(names.size());
  for (const size_t i : run.graph.providers_first) run.sound[i] = is_sound(run, i);
  return run;
}

// Handles reports of progress and success. Returns false if the whole group must be evaluated.
bool Executor::advance(GroupRun& run, const std::set<std::string>& reported, Instant now) {
  std::set<size_t> affected;
  for (const auto& name : reported) {
    const auto found = run.graph.index.find(name);
    if (found == run.graph.index.end()) return false;
    const size_t i = found->second;
    if (run.locals[i]->machine.is_pending()) continue;
    run.sound[i] = is_sound(run, i);
    affected.insert(i);
    affected.insert(run.graph.providers[i].begin(), run.graph.providers[i].end());
    affected.insert(run.graph.dependents[i].begin(), run.graph.dependents[i].end());
  }
  if (std::any_of(affected.begin(), affected.end(),
                  [&](size_t i) { return run.sound[i] != is_sound(run, i); }))
    return false;
  for (const size_t i : affected) evaluate_resource(run, i, now);
  if (std::none_of(run.locals.begin(), run.locals.end(),
                   [](const Local* local) { return local->machine.is_pending(); }))
    return false;
  wake(now + publish_after);
  return true;
}

bool Executor::restart_is_due(const GroupRun& run, size_t i) {
  const uint64_t request = run.resources[i].restart_request;
  return (request != 0 && request != run.locals[i]->start.restart) || run.locals[i]->machine.wants_restart();
}

bool Executor::is_sound(const GroupRun& run, size_t i) {
  const Local& local = *run.locals[i];
  const ResourceFacts& resource = run.resources[i];
  if (!online(local) || local.start.generation != run.group.generation || local.machine.must_fail())
    return false;
  const bool stays = (resource.maintenance && !run.overrides_maintenance) ||
                     (run.goals[i] && !restart_is_due(run, i) && !local.machine.awaits_update());
  return stays && !local.replaced && provided(run, i);
}

bool Executor::provided(const GroupRun& run, size_t i) {
  const auto& needs = run.resources[i].needs;
  return std::all_of(needs.begin(), needs.end(), [&](const auto& either) {
    return std::any_of(either.begin(), either.end(), [&](const std::string& name) {
      const auto provider = run.graph.index.find(name);
      return provider != run.graph.index.end() && run.sound[provider->second];
    });
  });
}

// True if a running resource depends on resource `i` and has no sound alternative.
bool Executor::needed(const GroupRun& run, size_t i) {
  const std::string& name = run.resources[i].name;
  const auto replaces_it = [&](const std::string& other) {
    const auto found = run.graph.index.find(other);
    return found != run.graph.index.end() && found->second != i && run.sound[found->second];
  };
  for (const size_t dependent : run.graph.dependents[i]) {
    if (!active(*run.locals[dependent])) continue;
    for (const auto& either : run.resources[dependent].needs)
      if (is_in(name, either) && std::none_of(either.begin(), either.end(), replaces_it)) return true;
  }
  return false;
}

// True if a disk, volume group or file system has failed on which resource `i` depends, also indirectly.
bool Executor::storage_has_failed(const GroupRun& run, size_t i) {
  std::set<size_t> seen;
  for (std::vector<size_t> open = {i}; !open.empty();) {
    const size_t dependent = open.back();
    open.pop_back();
    for (const size_t provider : run.graph.providers[dependent]) {
      if (!seen.insert(provider).second) continue;
      if (run.locals[provider]->machine.has_failed() && failover::is_storage(run.resources[provider].type) &&
          run.resources[provider].other_half.empty())
        return true;
      open.push_back(provider);
    }
  }
  return false;
}

// A resource that needs one of two addresses waits for both if both are starting.
bool Executor::alternative_comes(const ResourceFacts& resource) const {
  return std::any_of(resource.needs.begin(), resource.needs.end(), [&](const auto& either) {
    return either.size() > 1 && std::any_of(either.begin(), either.end(), [&](const auto& provider) {
             auto it = locals_.find(provider);
             return it != locals_.end() && it->second.machine.template is<Machine::Starting>() &&
                    it->second.machine.failures() == 0;
           });
  });
}

}  // namespace holdfast::core
