// Passes the reports of the monitors and the changes of the database to the resources.
#include <algorithm>

#include "core/failover/executor/executor.h"
#include "model/properties/fields.h"
#include "model/properties/secrets.h"
#include "model/state/retries.h"
#include "proto/published.h"

namespace holdfast::core {

void Executor::on_report(monitor::Report report, Instant now, bool is_adoption) {
  const std::string& name = report.resource();
  const auto found = locals_.find(name);
  if (found == locals_.end()) return;
  Local& local = found->second;
  Machine& machine = local.machine;
  report.set_message(without_secrets_of(host_.database(), name, report.message()));
  for (auto& value : *report.mutable_published())
    if (value.name() == published_name::failed_check || value.name() == published_name::start_problem ||
        value.name() == published_name::waiting || value.name().starts_with(published_name::note_prefix))
      value.set_value(without_secrets_of(host_.database(), name, value.value()));
  reported_[local.group].insert(name);
  dirty_groups_.add(local.group);
  if (report.order() != 0 && report.order() != local.order) return;  // The order was superseded.
  const bool was_pending = machine.is_pending();
  const auto facts = failover::read_resource(host_.database(), name);
  if (is_adoption)
    machine.adopt(report, facts, now);
  else
    machine.on_report(report, facts, now);
  if (online(local)) local.start.has_succeeded = true;
  if (const uint32_t pid = monitors_.pid(local.monitor);
      pid != 0 && online(local) && published_value(machine.published(), "MonitorProcessId").empty())
    machine.add_published("MonitorProcessId=" + std::to_string(pid));
  settle(name, local, now);
  // Only progress and success leave the rest of the group's evaluation valid.
  if (!was_pending || machine.has_failed() || machine.awaits_update() ||
      machine.is<Machine::Terminating, Machine::StopFailed>() || report.state() == monitor::FAILED ||
      (machine.is_pending() && !machine.chosen().empty()))
    runs_.erase(local.group);
}

// Draws the consequences that concern only this resource: its deadline, its restart policy and its events.
void Executor::settle(const std::string& name, Local& local, Instant now) {
  Machine& machine = local.machine;
  if (now >= machine.deadline() && ready(local) && machine.on_deadline(now))
    send(name, local, monitor::Order::TERMINATE, now);
  if (now < machine.deadline()) wake(machine.deadline());
  // An adopted resource can fail before its restart policy is known.
  if (machine.is<Machine::Crashed>() && (!on_probation() || host_.ready())) count_failure(name, local, now);
  for (auto& event : machine.take_events())
    host_.event(std::move(event.kind), name, std::move(event.old_value), std::move(event.new_value),
                std::move(event.cause));
}

void Executor::count_failure(const std::string& name, Local& local, Instant now) {
  Machine& machine = local.machine;
  const auto facts = failover::read_resource(host_.database(), name);
  if (facts.maintenance || failover::read_group(host_.database(), facts.group).maintenance)
    return machine.count_failure(facts, Machine::Blame::maintenance, now);
  await_late_disk(facts, local, now);
  const bool lacks_storage =
      now < local.outage.excused_until && (local.outage.since.is_never() || machine.may_blame_storage());
  if (lacks_storage)
    machine.count_failure(facts, Machine::Blame::storage, now);
  else if (awaits_measurement(facts, local, now))
    return;
  else if (!local.full_disk.filesystem.empty())
    restart_on_full_disk(facts, local, now);
  else
    machine.count_failure(facts, Machine::Blame::resource, now);
  note_failure(facts, local, lacks_storage || is_on_full_disk(facts), now);
}

void Executor::terminate(const std::string& name, Local& local, Instant now) {
  settle(name, local, now);
  if (local.machine.can_terminate()) send(name, local, monitor::Order::TERMINATE, now);
}

std::vector<std::string> Executor::held() const {
  std::vector<std::string> out;
  for (const auto& [name, local] : locals_)
    if (local.machine.is_suspended()) out.push_back(name);
  return out;
}

void Executor::on_committed(const std::vector<ChangeNotice>& notices) {
  using Kind = ChangeNotice::Kind;
  dirty_groups_.add_changed(host_.database(), notices);
  relation_state_.reset();
  for (const auto& notice : notices) {
    if (notice.kind != Kind::key_deleted || parent_path(notice.key) != "groups") continue;
    const std::string group = notice.key.substr(notice.key.find('/') + 1);
    failover_asked_.erase(group);
    unpublished_since_.erase(group);
    stop_waits_.erase(group);
    turns_.erase(group);
    last_failures_.erase(group);
  }
  if (locals_.empty()) return;
  std::map<std::string_view, bool> new_generation;  // For each group, whether its generation has changed.
  for (const auto& n : notices) {
    if (n.key.rfind("groups/", 0) == 0) {
      // A new generation, or leaving Failed, resets the failure counts.
      const bool generation =
          n.kind == Kind::key_created || (n.name == group::Generation && n.kind == Kind::value_set);
      const bool forgiven = n.name == group::Failed && n.kind == Kind::value_deleted;
      if (generation || forgiven) new_generation[std::string_view(n.key).substr(7)] |= generation;
    }
    if (n.key.rfind("resources/", 0) != 0) continue;
    auto it = locals_.find(n.key.substr(10));
    if (it == locals_.end()) continue;
    Local& local = it->second;
    if (n.name == resource::State &&
        n.kind == Kind::value_deleted) {  // An administrator has reset the resource.
      local.machine.forget_failures();
      if (!active(local)) local.machine.explain({});
    }
    if (n.name == resource::FormerClaims && announced_) local.inherits_object = true;
    // Another node may have run the resource in its previous group.
    if (n.name == resource::Group || n.kind == Kind::key_created) local.clear_in = 0;
    if ((n.name == resource::Group || n.name == resource::Type || n.kind == Kind::key_deleted) && announced_)
      local.replaced = true;
    // Earlier changes are only a replay of the log.
    if (n.name == resource::FailRequest && n.kind == Kind::value_set && announced_)
      local.machine.request_failure();
  }
  if (new_generation.empty()) return;
  for (auto& [name, local] : locals_) {
    const auto group = new_generation.find(local.group);
    if (group == new_generation.end()) continue;
    // A retry of the group leaves out the resources that must never be retried.
    if (group->second || failover::retry_pause(failover::read_resource(host_.database(), name), 0))
      local.machine.forget_failures();
    if (group->second && !active(local)) local.machine.explain({});
  }
}

}  // namespace holdfast::core
