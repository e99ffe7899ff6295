// The order in which related groups start and stop (R8).
#include <algorithm>
#include <utility>

#include "core/failover/executor/executor.h"
#include "model/properties/fields.h"

namespace holdfast::core {

using failover::GroupFacts;

namespace {
// Neither the stop of a local dependent nor an outage of the quorum LUN needs to cause an update.
constexpr Duration dependents_recheck_after = Duration::milliseconds(250);
}  // namespace

failover::RelationState& Executor::relation_state() {
  if (!relation_state_)
    relation_state_ = std::make_unique<failover::RelationState>(host_.database(), dirty_groups_.relations(),
                                                                host_.members(), host_.wall_time_ms());
  return *relation_state_;
}

bool Executor::runs_here(const std::string& group) const {
  return std::ranges::any_of(failover::resources_in(dirty_groups_.groups(), group), [&](const auto& name) {
    const auto local = locals_.find(name);
    return local != locals_.end() && active(local->second);
  });
}

// A stop that has begun covers the whole group, even if its cause ends first. The next start then obeys R8.
bool Executor::stops_for_relation(const GroupRun& run) {
  const GroupFacts& group = run.group;
  bool is_exempt = group.maintenance || !dirty_groups_.relations().contains(group.name);
  for (size_t i = 0; i < run.locals.size(); ++i)
    is_exempt = is_exempt || (run.resources[i].maintenance && active(*run.locals[i]));
  const bool has_cause = !is_exempt && relation_state().stop_cause(group.name);
  const bool begins =
      has_cause && (!run.awaits_dependents || relation_state().conditions().is_required_interrupted(group));
  bool stops = has_cause;
  for (Local* local : run.locals) {
    local->start.is_revoked = !is_exempt && active(*local) && (begins || local->start.is_revoked);
    if (!local->start.is_revoked) continue;
    local->started_here = false;
    stops = true;
  }
  return stops;
}

void Executor::apply_relations(GroupRun& run) {
  const GroupFacts& group = run.group;
  if (!dirty_groups_.relations().contains(group.name)) return;
  const bool may_start = !relation_state().start_hindrance(group.name, host_.arriving());
  run.awaits_required = !may_start;
  const std::string path = group_path(group.name);
  if (host_.database().get(path, group::Requires).empty()) return;

  // A required group that decides to stop later in the log sees ActiveGeneration. If it decides earlier, this
  // node sees that decision before it starts anything.
  const bool runs = runs_here(group.name);
  const bool starts = is_in(true, run.goals);
  const bool restarts =
      std::ranges::any_of(run.locals, [](const Local* local) { return local->started_here; });
  run.is_active = runs || (starts && (may_start || restarts));
  // A pending proposal may be about to remove the value.
  if (host_.database().get(path, group::ActiveGeneration) != group.generation ||
      (!runs && busy_.contains(group.name)))
    run.awaits_required = true;
}

// True while a group of ApartFrom, in either direction, has not stopped here.
bool Executor::has_rival(const GroupFacts& group) const {
  const failover::GroupLinks& links = dirty_groups_.relations().of(group.name);
  const auto runs = [&](const std::string& other) { return runs_here(other); };
  return std::ranges::any_of(links.apart_from, runs) || std::ranges::any_of(links.displaces, runs);
}

// True if a group of the same enforced class has this node. A group keeps the node during a restart.
bool Executor::has_classmate(const GroupFacts& group, bool restarts_in_place) const {
  const auto has_node = [&](const std::string& other) {
    return std::ranges::any_of(failover::resources_in(dirty_groups_.groups(), other), [&](const auto& name) {
      const auto local = locals_.find(name);
      return local != locals_.end() &&
             (active(local->second) ||
              (local->second.started_here &&
               local->second.machine.template is<Machine::Crashed, Machine::Restarting>()));
    });
  };
  return !failover::enforced_classmate(host_.database(), group, has_node).empty() &&
         !(restarts_in_place && has_node(group.name));
}

// A stopping node keeps half of its time for its own resources.
Duration Executor::dependents_timeout() const {
  const Tree::Key& settings = host_.database().key("cluster");
  uint64_t seconds = settings.get(cluster::GroupDependencyTimeout);
  if (is_stopping()) seconds = std::min(seconds, settings.get(cluster::ShutdownTimeoutInMinutes) * 60 / 2);
  return Duration::seconds(static_cast<int64_t>(seconds));
}

bool Executor::awaits_dependents(const GroupFacts& group, Instant now) {
  failover::RelationState& state = relation_state();
  const failover::Relations& relations = dirty_groups_.relations();
  const bool stops_last = is_stopping() && !relations.of(group.name).definition.empty();
  if ((relations.of(group.name).dependents.empty() && !stops_last) || !runs_here(group.name) ||
      !(is_stopping() || state.will_stop(group.name)) || state.stops_unplanned(group) ||
      failover_asked_.contains(group.name)) {
    stop_waits_.erase(group.name);
    return false;
  }
  auto dependents = state.stoppable_dependents(group);
  for (const auto& [name, resources] : dirty_groups_.groups())
    if (stops_last && relations.of(name).definition.empty() && runs_here(name))
      if (GroupFacts other = failover::read_group(host_.database(), name); !other.stuck())
        dependents.push_back(std::move(other));
  const auto running = std::ranges::find_if(dependents, [&](const GroupFacts& other) {
    if (other.owner == host_.self()) return runs_here(other.name);
    return !host_.updates_stalled() &&
           host_.database().get(group_path(other.name), group::ActiveGeneration) == other.generation;
  });
  if (running == dependents.end()) {
    stop_waits_.erase(group.name);
    return false;
  }
  StopWait& wait = stop_waits_.try_emplace(group.name, StopWait{now}).first->second;
  if (now < wait.since + dependents_timeout()) {
    wake(now + dependents_recheck_after);
    return true;
  }
  if (!std::exchange(wait.expired, true))
    host_.event("GROUP_STATE", group.name, "", "stops anyway",
                fmt::format("group '{}' has not stopped within GroupDependencyTimeout", running->name));
  return false;
}

// Returns true if it has changed ActiveGeneration.
bool Executor::add_activity(Edit& edit, const GroupRun& run) const {
  const std::string path = group_path(run.group.name);
  const uint64_t wanted = run.is_active ? run.group.generation : 0;
  if (host_.database().get(path, group::ActiveGeneration) == wanted) return false;
  if (run.is_active)
    edit.set(path, group::ActiveGeneration, wanted);
  else
    edit.unset(path, group::ActiveGeneration);
  return true;
}

}  // namespace holdfast::core
