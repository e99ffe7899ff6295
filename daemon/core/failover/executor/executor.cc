#include "core/failover/executor/executor.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/text/counted.h"
#include "core/failover/placement/placement_snapshot.h"
#include "core/failover/placement/policy.h"
#include "model/fencing/resets.h"
#include "model/properties/bounds.h"
#include "model/properties/fields.h"
#include "model/state/disks.h"
#include "model/state/group_state.h"
#include "model/state/left.h"
#include "model/state/parameters.h"

namespace holdfast::core {

using failover::GroupFacts;
using failover::ResourceFacts;

void Executor::wake(Instant at) {
  wake_at_ = std::min(wake_at_, at);
}

// R4. A proposal from an earlier view can be committed in a later view, so the view alone cannot prove that
// an owner is gone. A takeover therefore requires the `Joins` value that it saw.
bool Executor::announced(Instant now) {
  if (announced_) return true;
  if (announcing_) return false;
  const std::string node = node_path(host_.self());
  if (!host_.database().exists(node)) return false;
  Edit edit;
  edit.require_key(node);
  const Value* before = host_.database().find_value(node, node::Joins);
  if (before)
    edit.require_equal(node, node::Joins, *before);
  else
    edit.require_unset(node, node::Joins);
  const uint64_t joins = host_.database().get(node, node::Joins) + 1;
  edit.set(node, node::Joins, joins).set(node, node::JoinedAs, host_.incarnation().value);
  if (adopted_) recognize_old_failures(now);
  reset_states(edit);
  renew_left(edit, joins);
  if (excused_) excuse(edit, node);
  announcing_ = true;
  announced_at_ = now;
  host_.propose(edit.done(),
                fmt::format("node '{}' begins to run groups", node_name(host_.database(), host_.self())),
                [this](const Status& status) {
                  announcing_ = false;
                  announced_ = announced_ || static_cast<bool>(status);
                  wake_at_ = Instant{1};
                });
  return announced_;
}

// The states that an earlier incarnation published remain true only for adopted resources.
void Executor::reset_states(Edit& edit) const {
  const Tree& tree = host_.database();
  tree.visit_children("groups", [&](std::string_view name, const Tree::Key& group) {
    if (group.get(group::Owner) != host_.self().value) return;
    for (const auto& resource : tree.resources_of(name)) {
      const auto local = locals_.find(resource);
      if ((local != locals_.end() &&
           (local->second.order != 0 || !local->second.machine.is<Machine::Offline>())) ||
          resource_state(tree, resource) == ResourceState::offline)
        continue;
      const std::string path = resource_path(resource);
      edit.require_equal(path, resource::StateGeneration, group.get(group::Generation))
          .set(path, resource::State, static_cast<uint64_t>(ResourceState::offline));
    }
  });
}

// The other nodes cannot distinguish a paused node from a dead node, so they count its departure.
void Executor::excuse(Edit& edit, const std::string& node) const {
  const Tree::Key& seen = host_.database().key(node);
  const uint64_t life = seen.get(node::Joins), count = seen.get(node::Departures);
  if (life == 0) return;
  if (seen.get(node::DepartedJoins) != life) {
    edit.set(node, node::DepartedJoins, life);
  } else if (count > 0) {
    edit.set(node, node::Departures, count - 1);
    if (count - 1 < host_.database().get("cluster", cluster::QuarantineThreshold))
      edit.unset(node, node::QuarantinedUntil);
  }
}

size_t Executor::evaluate(Instant now) {
  wake_at_ = Instant::infinite();
  awaits_lease_ = false;
  reported_.clear();
  runs_.clear();
  relation_state_.reset();
  if (lost_) {
    for (auto& [name, local] : locals_) settle(name, local, now);
    return 0;
  }
  if (!host_.ready() && !(stopping_ && announced_)) return 0;
  announced(now);
  if (!deleted_.empty()) dirty_groups_.add_all();
  if (dirty_groups_.has_all()) drop_deleted(now);
  if (dirty_groups_.has_all() || !former_claims_.empty())
    former_claims_ = failover::former_claims(host_.database());
  beside_owner_.clear();
  check_supervised_groups(now);
  const auto due = dirty_groups_.take(host_.database());
  allow_for_holds(dirty_groups_.groups(), now);
  for (const auto& [name, resources] : due) {
    if (name.empty()) continue;
    GroupFacts group = failover::read_group(host_.database(), name);
    if (group.exists) evaluate_group(group, resources, now);
  }
  publish_failed_stops();
  publish_old_monitor();
  end_idle_monitors();
  return due.size();
}

// When hundreds of groups start, a full evaluation for each report would be quadratic.
void Executor::evaluate_reported(Instant now) {
  const auto reported = std::exchange(reported_, {});
  if (lost_ || !host_.ready() || !announced_ || !beside_owner_.empty() || !deleted_.empty())
    return (void)evaluate(now);
  bool evaluated = false;
  for (const auto& [name, resources] : reported) {
    if (const auto run = runs_.find(name); run != runs_.end() && advance(run->second, resources, now))
      continue;
    runs_.erase(name);
    evaluated = true;
    const GroupFacts group = failover::read_group(host_.database(), name);
    if (!group.exists) return (void)evaluate(now);
    evaluate_group(group, host_.database().resources_of(name), now);
  }
  if (!evaluated) return;
  publish_failed_stops();
  end_idle_monitors();
}

// Resources that were deleted from the database, or moved to another group while offline.
void Executor::drop_deleted(Instant now) {
  deleted_.clear();
  for (auto it = locals_.begin(); it != locals_.end();) {
    Local& local = it->second;
    if (const Tree::Key* key = host_.database().find(resource_path(it->first))) {
      local.group = key->get(resource::Group);
      ++it;
      continue;
    }
    if (active(local)) {
      deleted_.push_back(it->first);
      terminate(it->first, local, now);
      ++it;
      continue;
    }
    if (local.uses_files) host_.files_lost(it->first);
    close_instance(it->first, local);
    it = locals_.erase(it);
  }
}

// The instance in the monitor has the plug-in, and the generation, of the resource as it was opened.
void Executor::retire_if_replaced(const std::string& name, Local& local, Instant now) {
  if (!local.replaced) return;
  if (active(local)) return terminate(name, local, now);
  close_instance(name, local);
  local.machine = Machine();
  local.replaced = local.alone = local.started_here = false;
}

bool Executor::is_stopping() const {
  return stopping_ || stops_its_groups(host_.database(), host_.self());
}

// A stopping node keeps nothing online. Groups that cannot move are stopped in order.
bool Executor::group_may_run(const GroupFacts& group) const {
  return group.owner == host_.self() && !group.released() && !group.moving() && !is_stopping();
}

void Executor::evaluate_group(const GroupFacts& group, const std::vector<std::string>& names, Instant now) {
  if (group.owner != host_.self()) {
    for (const auto& name : names) {
      auto it = locals_.find(name);
      if (it == locals_.end()) continue;
      it->second.wanted = it->second.started_here = false;
      it->second.full_disk = {};
      if (active(it->second)) dirty_groups_.add(group.name);
      if (std::exchange(it->second.uses_files, false)) host_.files_lost(name);
      if (it->second.machine.is<Machine::Orphaned>() && host_.members().contains(group.owner) &&
          !failover::guarded(host_.database(), failover::read_resource(host_.database(), name)))
        beside_owner_ = name;
      terminate(name, it->second, now);  // R1
    }
    unpublished_since_.erase(group.name);
    stop_waits_.erase(group.name);
    last_failures_.erase(group.name);
    return;
  }
  // A measurement may have arrived, and the result decides about a failover.
  for (const auto& name : names)
    if (const auto it = locals_.find(name); it != locals_.end() && it->second.full_disk.is_measuring)
      settle(name, it->second, now);
  GroupRun run = read_run(group, names, now);
  if (!is_in(true, run.goals)) end_turn(group);
  follow_outages(run, now);
  for (size_t i = 0; i < names.size(); ++i) evaluate_resource(run, i, now);
  for (size_t i = 0; i < names.size(); ++i) refresh(names[i], *run.locals[i]);
  publish(run, names, now);
  if (run.may_run && !run.awaits_dependents && at_rest(run, now)) return;
  dirty_groups_.add(group.name);
  if (const auto veto_ends = failover::next_veto_check(host_.database(), names, host_.wall_time_ms()))
    wake(now + *veto_ends);
  runs_.insert_or_assign(group.name, std::move(run));
}

// For a group that may run here, returns true if all resources are in their wanted and published state.
bool Executor::at_rest(const GroupRun& run, Instant now) const {
  if (busy_.contains(run.group.name) || unpublished_since_.contains(run.group.name)) return false;
  for (size_t i = 0; i < run.locals.size(); ++i) {
    const Local& local = *run.locals[i];
    if (!(local.wanted ? online(local) : local.machine.is<Machine::Offline>()) || local.machine.must_fail() ||
        local.outage.is_open(now) || !local.full_disk.filesystem.empty() ||
        local.clear_in != run.group.generation || !host_.files_kept(run.resources[i].name))
      return false;
  }
  return true;
}

// The request is derived each time, so it is repeated if the destination dies.
void Executor::ask_for_failover(const GroupFacts& group, const Resources& resources) {
  failover_asked_.erase(group.name);
  if (group.moving() || group.maintenance) return;
  // A failover would have to stop a resource that is in maintenance.
  if (std::any_of(resources.begin(), resources.end(),
                  [&](const auto& r) { return r.maintenance && active(locals_[r.name]); }))
    return;
  for (const auto& facts : resources) {
    const Local& local = locals_[facts.name];
    if (!local.machine.is<Machine::Exhausted>()) continue;
    if (const auto other = locals_.find(facts.other_half);
        other != locals_.end() && (active(other->second) || other->second.machine.is<Machine::Restarting>()))
      continue;  // The mirror decides whether it can run on its other half.
    if (!facts.persistent.value_or(group.persistent) ||
        !failover::failure_moves_group(host_.database(), group, facts))
      continue;
    failover_asked_[group.name] =
        fmt::format("resource '{}' failed {}: {}", facts.name, counted(local.machine.failures(), "time"),
                    local.machine.message());
    return;
  }
}

bool Executor::is_permitted(const GroupRun& run, const std::string& resource, Local& local) const {
  if (local.started_here) return true;
  const Tree& tree = host_.database();
  const Fitness own = failover::permission_to_start(tree, resource, host_.self(), host_.wall_time_ms());
  if (!own.ok())
    local.machine.explain(
        fmt::format("Cannot start: node '{}' {}", node_name(tree, host_.self()), own.text()));
  return own.ok() && run.permission.ok();
}

bool Executor::may_start(const GroupRun& run, const ResourceFacts& resource, Local& local, Instant now) {
  const GroupFacts& group = run.group;
  // The scheduler decides what follows a failure that moves the group, and an administrator during a repair.
  if (local.machine.is<Machine::Exhausted>() &&
      (failover_asked_.contains(group.name) || group.failover_wanted() || !group.repair.empty()))
    return false;
  if (!is_permitted(run, resource.name, local)) return false;
  if (!announced_) return false;  // R4
  if (!host_.has_reset_promise(group.name)) return false;
  if (is_disk_unclear(host_.database(), resource.name) || !claim_is_free(resource, local)) return false;
  const bool restarts_in_place = local.started_here && local.start.generation == group.generation;
  if (!restarts_in_place && (run.awaits_required || has_rival(group))) return false;  // R8
  if (has_classmate(group, restarts_in_place)) return false;                          // R8
  if (!restarts_in_place && group.repair.empty() && !its_turn(group, now)) return false;
  const Instant not_before = std::max(local.machine.may_start_at(resource),
                                      local.inherits_object ? guard_until(resource.name) : Instant());
  if (now < not_before) {
    wake(not_before);
    return false;
  }
  if (!failover::guarded(host_.database(), resource)) {
    if (!host_.has_lease()) {  // A new member gets its lease with the next heartbeats.
      awaits_lease_ = true;
      return false;
    }
    if (!clear(group, resource.name, local, now)) {  // R3
      wake(guard_until(resource.name));
      return false;
    }
    if (const NodeId other = failover::left_elsewhere(host_, resource.name); !other.is_none()) {  // R7
      local.machine.explain(fmt::format("the resource failed to stop on node '{}' and may still run there",
                                        node_name(host_.database(), other)));
      wake(now + terminate_again_after);  // The node's heartbeats may have changed by then.
      return false;
    }
  }
  if (host_.take_files_failure(resource.name)) {
    local.machine.fail(host_.files_start_problem(resource.name));
    settle(resource.name, local, now);
    wake(now + resource.restart_delay);
    return false;
  }
  if (host_.files_ready(resource.name)) return true;
  if (auto readiness_problem = host_.files_start_problem(resource.name); !readiness_problem.empty())
    local.machine.explain(std::move(readiness_problem));
  return false;
}

bool Executor::claim_is_free(const ResourceFacts& resource, Local& local) const {
  if (former_claims_.empty()) return true;
  const failover::Claim claim = failover::claim_of(host_.database(), resource.name);
  for (auto [other, end] = former_claims_.equal_range(claim.object); other != end; ++other) {
    const auto here = locals_.find(other->second);
    const bool runs_here = here != locals_.end() && active(here->second);
    if (other->second == resource.name || (claim.uniqueness != Uniqueness::cluster && !runs_here)) continue;
    local.inherits_object = true;
    local.machine.explain(
        fmt::format("Waiting for resource '{}', which still uses {}", other->second, claim.description));
    return false;
  }
  return true;
}

void Executor::evaluate_resource(const GroupRun& run, size_t i, Instant now) {
  const ResourceFacts& resource = run.resources[i];
  Local& local = *run.locals[i];
  settle(resource.name, local, now);
  retire_if_replaced(resource.name, local, now);
  follow_full_disk(run, i, now);
  clear(run.group, resource.name, local, now);
  if ((run.group.maintenance || resource.maintenance) && !run.overrides_maintenance) return;
  drive(run, i, now);
  if (local.uses_files != active(local)) host_.files_used(resource.name, local.uses_files = active(local));
}

void Executor::drive(const GroupRun& run, size_t i, Instant now) {
  const ResourceFacts& resource = run.resources[i];
  Local& local = *run.locals[i];
  Machine& machine = local.machine;
  const bool goal = run.goals[i];
  const bool keep =
      goal && provided(run, i) && local.start.generation == run.group.generation && !restart_is_due(run, i);
  local.wanted = goal && !machine.is<Machine::Exhausted>();
  if (machine.is<Machine::Starting>() && !keep) return terminate(resource.name, local, now);
  // Without its storage, an orderly stop saves nothing and can hang until its timeout.
  if (machine.is<Machine::Stopping>() && machine.has_failed() && storage_has_failed(run, i))
    return terminate(resource.name, local, now);
  if (online(local) && !needed(run, i)) {  // R2
    if (machine.must_fail()) return terminate(resource.name, local, now);
    if (!keep && !run.awaits_dependents) send(resource.name, local, monitor::Order::OFFLINE, now);
  }
  if (active(local)) return;

  if (!goal) {
    if (local.full_disk.is_measuring) note_failure(resource, local, is_on_full_disk(resource), now);
    // A resource that should not run is Offline, even after a failure.
    if (!resource.persistent.value_or(run.group.persistent) || !machine.is<Machine::Exhausted>())
      machine.forget_failures();
    local.started_here = false;
    return;
  }
  // A restart would stay pending for as long as a provider is switched off.
  if (machine.is<Machine::Restarting>() && !provided(run, i) && run.switched_off[i])
    machine.forget_failures();
  if (local.wanted) choose_monitor(resource, local);  // The monitor starts while the providers come online.
  if (!local.silent_disk.empty() && local.wanted && provided(run, i))
    machine.explain(fmt::format("Waiting until the disk of '{}' answers again", local.silent_disk));
  // A running dependent still belongs to the previous start of this resource.
  if (!provided(run, i) || !local.silent_disk.empty() || awaits_provider(resource) || needed(run, i) ||
      !may_start(run, resource, local, now))
    return;
  if (!std::exchange(local.wanted, true)) choose_monitor(resource, local);
  if (!ready(local)) return;
  HOLDFAST_ASSERT(run.group.owner == host_.self() && !run.group.released());  // R1
  HOLDFAST_ASSERT(announced_);                                                // R4
  HOLDFAST_ASSERT(local.clear_in == run.group.generation ||
                  failover::guarded(host_.database(), resource));  // R3
  local.started_here = true;
  local.inherits_object = false;
  local.start = {run.group.generation,
                 now,
                 false,
                 false,
                 resource.restart_request,
                 failover::claim_of(host_.database(), resource.name).object,
                 failover::start_settings(host_.database(), resource.name)};
  send(resource.name, local, monitor::Order::ONLINE, now);
}

void Executor::send(const std::string& name, Local& local, monitor::Order::Action action, Instant now) {
  if (action == monitor::Order::ONLINE && local.order == 0) {
    monitor::Order open;
    open.set_order(next_order_++);
    open.set_action(monitor::Order::OPEN);
    open.set_resource(name);
    open.set_monitor(local.monitor);
    fill_online(open, name);
    host_.order(std::move(open));
  }
  monitor::Order order;
  order.set_order(next_order_++);
  order.set_action(action);
  order.set_resource(name);
  fill_online(order, name);
  order.set_monitor(local.monitor);
  order.set_generation(local.start.generation);
  local.order = order.order();
  local.machine.on_order(action, failover::read_resource(host_.database(), name), now);
  if (action == monitor::Order::ONLINE) {
    order.set_expires_boottime_ns(static_cast<uint64_t>((now + order_valid).ns));
    local.start.is_handover = order.handed_over();
    local.start.survivor_request = survivor_request(name);
    local.context = context_hash(order);
    add_first_start(host_.database(), name, &order);  // after the hash, because it must cause no refresh
  }
  wake(local.machine.deadline());
  host_.order(std::move(order));
}

void Executor::terminate_all(Instant now) {
  lost_ = true;
  for (auto& [name, local] : locals_)
    if (local.machine.can_terminate() || local.machine.is<Machine::StopFailed>())
      send(name, local, monitor::Order::TERMINATE, now);
}

bool Executor::all_offline() const {
  return std::none_of(locals_.begin(), locals_.end(), [](const auto& l) { return active(l.second); });
}

bool Executor::all_stopped() const {
  return std::all_of(locals_.begin(), locals_.end(),
                     [&](const auto& l) { return !active(l.second) && host_.files_kept(l.first); });
}

bool Executor::owns_nothing() const {
  if (!all_offline()) return false;
  const Tree& tree = host_.database();
  const bool drains = tree.get("cluster", cluster::DrainOnShutdown);
  const auto index = failover::index_groups(tree);
  const PlacementSnapshot placement_snapshot(tree, host_.members(), host_.wall_time_ms(), {});
  for (const auto& [name, resources] : index) {
    GroupFacts group = failover::read_group(tree, name);
    if (!group.exists || group.owner != host_.self() || group.maintenance) continue;
    if (!group.move_to.is_none()) return false;
    if (failover::cold_start_wait(tree, group, host_.wall_time_ms()).ns > 0) continue;
    // A group that no other node can own stays assigned to this node, offline.
    if (drains && !placement_snapshot.able(name, resources).empty()) return false;
  }
  return true;
}

void Executor::check_invariants() const {
  for (const auto& [name, local] : locals_) {
    if (local.machine.is<Machine::Starting, Machine::Online>()) {
      HOLDFAST_ASSERT(local.start.generation != 0 && local.order != 0);  // R1
      HOLDFAST_ASSERT(announced_ || adopted_);                           // R4
    }
    HOLDFAST_ASSERT(!active(local) || ready(local) || local.machine.is<Machine::Orphaned>());  // R6
  }
}

}  // namespace holdfast::core
