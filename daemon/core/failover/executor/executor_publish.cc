// Builds the orders for plug-ins and the state updates for the database.
#include <algorithm>
#include <utility>

#include "base/time/lifetimes.h"
#include "core/failover/executor/executor.h"
#include "core/failover/placement/policy.h"
#include "model/mirror/mirror.h"
#include "model/properties/bounds.h"
#include "model/properties/fields.h"
#include "model/state/group_state.h"
#include "model/state/left.h"
#include "model/state/parameters.h"
#include "model/state/storage_stack.h"
#include "proto/published.h"

namespace holdfast::core {

using failover::GroupFacts;
using failover::ResourceFacts;

void Executor::fill_online(monitor::Order& order, const std::string& name) const {
  const Tree& tree = host_.database();
  const ResourceFacts facts = failover::read_resource(tree, name);
  const GroupFacts group = failover::read_group(tree, facts.group);
  order.set_type(facts.type);
  order.set_starts_first(traits_of(facts.type).starts_first);
  order.set_needs_stop_command(traits_of(facts.type).needs_stop_command);
  order.set_maintenance(group.maintenance || facts.maintenance);
  order.set_offline_after_failure(!failover::is_storage(facts.type));
  if (const auto local = locals_.find(name); local != locals_.end()) {
    order.set_awaits_storage(local->second.awaits_storage);
    if (local->second.check_request != 0)
      add_parameter(check_request, std::to_string(local->second.check_request), &order);
  }
  order.set_tolerated_check_failures(static_cast<uint32_t>(facts.tolerated_check_failures));
  order.set_pending_timeout_ms(
      static_cast<uint32_t>(std::min<int64_t>(facts.pending_timeout.ms(), INT32_MAX)));
  order.set_looks_alive_ms(static_cast<uint32_t>(std::min<uint64_t>(facts.looks_alive_ms, UINT32_MAX)));
  order.set_is_alive_ms(static_cast<uint32_t>(std::min<uint64_t>(facts.is_alive_ms, UINT32_MAX)));
  order.set_deadlock_timeout_ms(
      static_cast<uint32_t>(std::min<int64_t>(facts.deadlock_timeout.ms(), UINT32_MAX)));
  order.set_generation(group.generation);
  order.set_stop_with_lease(failover::is_unfenced_mount(tree, name));
  // If the last owner never ran the resource, the kernel of an earlier owner may still answer for its
  // address.
  order.set_handed_over(group.settled() &&
                        tree.get(resource_path(name), resource::EndedGeneration) == group.settled_generation);
  const uint64_t counter = group.generation + facts.key_offset;
  order.set_reservation_key(ReservationKey::make(host_.cluster_tag(), counter, host_.self()).value);
  // The committed change of owner determines the victim. The LUN is never read to choose it.
  if (!group.previous_owner.is_none() && group.generation > 1)
    order.set_victim_key(ReservationKey::make(host_.cluster_tag(), counter - 1, group.previous_owner).value);
  add_parameters(tree, name, &order);
  if (facts.type == md_mirror::type_name) add_mirror_parameters(name, &order);
  const auto add_provider = [&](const std::string& provider, const std::string& prefix) {
    auto it = locals_.find(provider);
    if (it == locals_.end()) return;
    // A half that is stopping or has failed may have lost its reservation.
    if (facts.type == md_mirror::type_name && !online(it->second)) return;
    auto* p = order.add_providers();
    p->set_name(provider);
    p->set_value(tree.get(resource_path(provider), resource::Type));
    for (const auto& item : it->second.machine.published()) p->add_list(prefix + item);
  };
  for (const auto& provider : facts.dependencies) add_provider(provider, "");
  if (const std::string chosen = tree.get(resource_path(name), resource::Chosen); !chosen.empty()) {
    auto* own = order.add_providers();
    own->set_name(name);
    own->set_value(facts.type);
    own->add_list(fmt::format("{}={}", published_name::chosen, chosen));
  }
  // These types verify that their device is on one of their disks. The prefix keeps an indirect disk from
  // becoming their default device.
  const auto add_indirect = [&](std::string_view type) {
    for (const auto& provider : failover::indirect_providers(tree, facts, type))
      add_provider(provider, "Indirect");
  };
  if (traits_of(facts.type).verifies_disks) add_indirect(physical_disk::type_name);
  // The job of a timer may use each service that stops after the timer.
  if (facts.type == systemd_unit::type_name &&
      tree.get(parameters_path(name), systemd_unit::Unit).ends_with(".timer"))
    add_indirect(systemd_unit::type_name);
}

// Covers the parts of an order that can change while the resource is online.
size_t Executor::context_hash(const monitor::Order& order) {
  std::string context = order.maintenance() ? "maintenance" : "";
  context += order.awaits_storage() ? "outage" : "";
  context += std::to_string(order.tolerated_check_failures());
  for (const auto& parameter : order.parameters()) parameter.AppendToString(&context);
  for (const auto& provider : order.providers()) provider.AppendToString(&context);
  return std::hash<std::string>()(context);
}

// A monitor of an earlier release refuses this order, and on_report() ignores that answer.
void Executor::refresh(const std::string& name, Local& local) {
  if ((!online(local) && local.machine.chosen().empty()) || local.replaced || !ready(local)) return;
  monitor::Order order;
  fill_online(order, name);
  if (const size_t hash = context_hash(order); std::exchange(local.context, hash) == hash) return;
  order.set_order(next_order_++);
  order.set_action(monitor::Order::REFRESH);
  order.set_resource(name);
  order.set_monitor(local.monitor);
  host_.order(std::move(order));
}

// A resource that restarts names the cause, so that the status can tell an outage from a start. The needs of a
// unit stay until it has found them again, because the choice of its next node depends on them.
std::vector<std::string> Executor::published_of(const std::string& name, const Local& local) const {
  std::vector<std::string> items;
  if (online(local))
    items = local.machine.published();
  else if (!local.outage.since.is_never())
    items = {fmt::format("{}=1", published_name::unreachable)};
  else if (!local.full_disk.filesystem.empty())
    items = {fmt::format("{}={}", published_name::full_disk, local.full_disk.filesystem)};
  const Tree::Key& key = host_.database().key(resource_path(name));
  if (key.get(resource::Type) != systemd_unit::type_name) return items;
  const auto stored = key.get(resource::Published);
  for (const char* prefix : {published_name::main_program, published_name::needs})
    if (const auto has_prefix = [&](const std::string& item) { return item.starts_with(prefix); };
        std::ranges::none_of(items, has_prefix))
      std::ranges::copy_if(stored, std::back_inserter(items), has_prefix);
  std::ranges::sort(items);
  return items;
}

void Executor::visit_states(const StateVisitor& visit) const {
  for (const auto& [name, local] : locals_)
    visit(name, local.machine.visible_state(), local.machine.message(), published_of(name, local));
}

namespace {
// Clears a failure that was caused by a failed stop.
void forgive(Edit& edit, const std::string& path) {
  for (const auto name : Names{group::Failed, group::FailedSince, group::StuckGeneration})
    edit.unset(path, name);
}
// DNS records stay while a name is offline, and must be known when it is changed or deleted.
bool outlives_it(const Tree::Key& key) {
  return key.get(resource::Type) == network_name::type_name;
}
}  // namespace

// Adds the states that differ from the database.
void Executor::add_states(Edit& edit, std::string& what, const GroupFacts& group,
                          const std::vector<std::string>& resources) const {
  const Tree& tree = host_.database();
  for (const auto& name : resources) {
    const Local& local = locals_.at(name);
    const std::string path = resource_path(name);
    const Tree::Key& key = tree.key(path);
    uint64_t state = static_cast<uint64_t>(local.machine.visible_state());
    // The final capture is still pending, and would replace a version that was restored now.
    if (state == static_cast<uint64_t>(ResourceState::offline) && !host_.files_kept(name))
      state = static_cast<uint64_t>(ResourceState::offline_pending);
    const bool current = key.get(resource::StateGeneration) == group.generation && key.find(resource::State);
    const uint64_t known = current ? key.get(resource::State) : static_cast<uint64_t>(ResourceState::offline);
    const bool online = Executor::online(local);
    const bool same_message =
        local.machine.message().empty() || key.get(resource::Message) == local.machine.message();
    const auto published = published_of(name, local);
    const bool same_published = (!online && published.empty()) || key.get(resource::Published) == published;
    const uint64_t restarts = local.machine.failures();
    const bool same_restarts = (current ? key.get(resource::Restarts) : 0) == restarts;
    // This is stored so that the next owner knows it. An administrator's setting takes precedence.
    const bool alone = local.alone && !key.find(resource::SeparateMonitor);
    if (alone) edit.set(path, resource::SeparateMonitor, uint64_t{1});
    const bool has_record = add_record(edit, name, local);
    if (known == state && same_message && same_restarts && (same_published || !current) && !alone &&
        !has_record)
      continue;
    if (known != state) end_survivor_request(edit, name, local.machine.visible_state());
    edit.require_key(path)
        .set(path, resource::State, state)
        .set(path, resource::StateGeneration, group.generation)
        .set(path, resource::Message, local.machine.message());
    if (restarts != 0)
      edit.set(path, resource::Restarts, restarts);
    else if (key.find(resource::Restarts))
      edit.unset(path, resource::Restarts);
    if (online && !local.start.ordered_at.is_never())
      edit.set(path, resource::OnlineMs,
               static_cast<uint64_t>((local.machine.online_since() - local.start.ordered_at).ms()));
    if (online && local.machine.chosen().empty() && key.find(resource::Chosen) != nullptr)
      edit.set(path, resource::Chosen, std::string());
    if (!published.empty())
      edit.set(path, resource::Published, published);
    else if (key.find(resource::Published) && !outlives_it(key))
      edit.unset(path, resource::Published);
    append_item(what, ", ", name);
  }
}

void Executor::release_claims(Edit& edit, const GroupFacts& group, const std::string& resource, Instant now) {
  const std::string path = resource_path(resource);
  const Tree::Key& key = host_.database().key(path);
  if (key.find(resource::FormerClaims) == nullptr) return;
  const Local& local = locals_.at(resource);
  if (local.clear_in != group.generation) return wake(std::max(now, guard_until(resource)));
  if ((active(local) && local.start.claim.empty()) || !failover::left_elsewhere(host_, resource).is_none())
    return;
  std::vector<std::string> in_use;
  if (active(local) && local.start.claim != failover::claim_of(host_.database(), resource).object)
    in_use = {local.start.claim};
  if (!in_use.empty() && key.get(resource::FormerClaims) == in_use) return;
  edit.require_unchanged(path, Sequence{key.newest_below});
  if (in_use.empty())
    edit.unset(path, resource::FormerClaims);
  else
    edit.set(path, resource::FormerClaims, in_use);
}

// Proposes one update for all changes of a group: states, a release, or a failover request.
void Executor::publish(const GroupRun& run, const std::vector<std::string>& resources, Instant now) {
  const GroupFacts& group = run.group;
  if (busy_.count(group.name)) return;
  const Tree& tree = host_.database();
  const std::string path = group_path(group.name);
  bool settled = true, ended = true, is_awaited = false;
  const bool kept = std::all_of(resources.begin(), resources.end(),
                                [&](const std::string& name) { return host_.files_kept(name); });
  std::string stuck;
  const auto count = [&](const std::string& name) {
    const Local& local = locals_.at(name);
    if (local.group != group.name) return;
    settled = settled && !local.machine.is_pending() && !local.full_disk.is_measuring;
    is_awaited = is_awaited || has_new_record(name, local);
    // No other node starts the resource while the database has a `Left` note for it (R7).
    ended = ended && !active(local) && local.told.empty() && host_.files_kept(name);
    const bool is_retried = local.machine.is<Machine::Terminating>() && !local.told.empty();
    if ((local.machine.is_stuck() || is_retried) && (group.moving() || !failover::is_unproven(tree, name)))
      stuck = "resource '" + name + "': " + local.machine.message();
  };
  std::for_each(resources.begin(), resources.end(), count);
  std::for_each(deleted_.begin(), deleted_.end(), count);  // They may still run.
  Edit edit;
  std::string what;
  add_states(edit, what, group, resources);
  for (const auto& name : resources) {
    release_claims(edit, group, name, now);
    add_pending_changes(edit, name);
  }
  end_supervision(edit, group, resources, now);
  const bool has_failure = add_failure(edit, run, now);
  bool urgent = add_activity(edit, run) || settled || is_awaited || has_failure;
  if (tree.get(path, group::ReportRequested)) {
    edit.unset(path, group::ReportRequested);
    urgent = true;
  }
  // R5: a statement about the whole group must not apply to a later move.
  const auto about_group = [&](const std::string& text) {
    edit.require_unchanged(path, Sequence{tree.key(path).newest_below});
    what += what.empty() ? text : " (" + text + ")";
    urgent = true;
  };
  auto asked = failover_asked_.find(group.name);
  if (group.moving() && !group.released() && ended) {
    edit.set(path, group::ReleasedGeneration, group.generation);
    // R3: the wait of this node also covers all earlier owners.
    if (std::all_of(resources.begin(), resources.end(),
                    [&](const auto& name) { return locals_.at(name).clear_in == group.generation; }))
      edit.set(path, group::SettledGeneration, group.generation);
    for (const auto& name : resources) {
      // After a takeover, the owner must have had the address for as long as the dead node's kernel could
      // answer for it.
      const Local& local = locals_.at(name);
      const bool alone =
          local.start.is_handover || now - local.machine.online_since() >= address_conflict_wait;
      if (local.start.generation == group.generation && local.start.has_succeeded && alone)
        edit.require_key(resource_path(name))
            .set(resource_path(name), resource::EndedGeneration, group.generation);
    }
    if (group.stuck()) forgive(edit, path);
    about_group("released");
  } else if (!stuck.empty() && !group.failed) {
    edit.set(path, group::Failed, uint64_t{1})
        .set(path, group::FailedSince, host_.wall_time_ms())
        .set(path, group::StuckGeneration, group.generation)
        .set(path, group::Reason, fmt::format("failed on '{}': {}", node_name(tree, host_.self()), stuck));
    about_group("failed");
  } else if (stuck.empty() && group.stuck()) {
    forgive(edit, path);
    edit.set(path, group::Reason, "resuming: the resource that failed to stop has now stopped");
    about_group("resumes");
  } else if (asked != failover_asked_.end() && !group.failover_wanted() && kept) {
    edit.set(path, group::FailoverRequested, group.generation).set(path, group::Reason, asked->second);
    about_group("asks for a failover");
  }
  if (edit.empty()) {
    unpublished_since_.erase(group.name);
    return;
  }
  if (!urgent) {
    Instant since = unpublished_since_.emplace(group.name, now).first->second;
    if (now < since + publish_after) {
      wake(since + publish_after);
      return;
    }
  }
  unpublished_since_.erase(group.name);
  edit.require_equal(path, group::Owner, group.owner.value)
      .require_equal(path, group::Generation, group.generation);
  busy_.insert(group.name);
  host_.propose(edit.done(),
                fmt::format("state of {} on node '{}'", what.empty() ? group.name : what,
                            node_name(tree, host_.self())),
                [this, name = group.name](const Status&) {
                  busy_.erase(name);
                  wake_at_ = Instant{1};  // Evaluate again at the next event.
                });
}

}  // namespace holdfast::core
