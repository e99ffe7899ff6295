// Handles monitor reports, and escalates failures.
#include <algorithm>

#include "core/failover/executor/executor.h"
#include "model/properties/bounds.h"
#include "model/properties/fields.h"
#include "model/properties/secrets.h"
#include "proto/published.h"

namespace holdfast::core {

using failover::ResourceFacts;

namespace {
constexpr Duration order_again_after = Duration::milliseconds(50);

const char* state_name(monitor::State state) {
  switch (state) {
    case monitor::ONLINE:
      return "Online";
    case monitor::OFFLINE:
      return "Offline";
    case monitor::FAILED:
      return "Failed";
    case monitor::ONLINE_PENDING:
      return "OnlinePending";
    case monitor::OFFLINE_PENDING:
      return "OfflinePending";
    default:
      return "Initializing";
  }
}

std::vector<std::string> published_by(const monitor::Report& report) {
  std::vector<std::string> out;
  for (const auto& p : report.published()) out.push_back(p.name() + "=" + p.value());
  return out;
}
}  // namespace

void Executor::on_report(monitor::Report report, Instant now) {
  auto it = locals_.find(report.resource());
  if (it == locals_.end()) return;
  Local& local = it->second;
  report.set_message(without_secrets_of(host_.database(), report.resource(), report.message()));
  for (auto& value : *report.mutable_published())
    if (value.name() == published_name::failed_check || value.name() == published_name::start_problem ||
        value.name() == published_name::waiting)
      value.set_value(without_secrets_of(host_.database(), report.resource(), value.value()));
  reported_[local.group].insert(report.resource());
  dirty_groups_.add(local.group);
  // Ignore reports about a superseded order.
  if (local.left || (report.order() != 0 && report.order() != local.order)) return;
  const bool is_hold_report = report.held() != local.held;
  if (is_hold_report) {
    local.held = report.held();
    host_.event(
        "RESOURCE_HELD", report.resource(), "", local.held ? "held" : "released",
        local.held ? "this node has lost contact with the cluster (lease expired)" : "the lease was renewed");
  }
  const Phase before = local.phase;
  const bool was_failing = failing(local);
  switch (report.state()) {
    case monitor::ONLINE:
      if (local.phase != Phase::online_pending && local.phase != Phase::online) return;
      if (is_hold_report && local.phase == Phase::online && report.published().empty()) return;
      if (const auto failure = published_value(published_by(report), published_name::failed_check);
          failure.empty() != published_value(local.published, published_name::failed_check).empty())
        host_.event("RESOURCE_STATE", report.resource(), "", failure.empty() ? "Online" : "Failed", failure);
      local.phase = Phase::online;
      if (before != Phase::online) local.online_in = local.generation, local.online_since = now;
      local.restarting = false;
      local.published = published_by(report);
      if (const uint32_t pid = monitors_.pid(local.monitor); pid != 0)
        local.published.push_back("MonitorProcessId=" + std::to_string(pid));
      local.message = report.message();
      break;
    case monitor::ONLINE_PENDING:
    case monitor::OFFLINE_PENDING: {  // Progress. If unsolicited, a Failed report follows.
      const auto facts = failover::read_resource(host_.database(), report.resource());
      if (report.order() == 0 && report.error() != 0)
        on_failing(local, report, now + facts.pending_timeout + report_slack);
      if (local.phase == Phase::online_pending || local.phase == Phase::offline_pending)
        local.deadline = std::max(local.deadline, now + facts.pending_timeout);
      if (const auto cause = published_value(published_by(report), published_name::waiting);
          local.phase == Phase::online_pending && !cause.empty() && cause != local.message) {
        local.message = cause;
        host_.event("RESOURCE_STATE", report.resource(), "", "OnlinePending", cause);
      }
      return;
    }
    case monitor::OFFLINE:
      on_offline(report.resource(), local, report, now);
      break;
    case monitor::FAILED:
      on_failed(report.resource(), local, report, now);
      break;
    default:
      return;
  }
  const bool succeeded =
      (before == Phase::online_pending && local.phase == Phase::online) ||
      (before == Phase::offline_pending && report.state() == monitor::OFFLINE && !was_failing);
  if (!succeeded) runs_.erase(local.group);
  if (before != local.phase)
    host_.event("RESOURCE_STATE", report.resource(), "", state_name(report.state()), report.message());
}

// The monitor has begun to stop a failed resource, which can take as long as an orderly stop.
void Executor::on_failing(Local& local, const monitor::Report& report, Instant deadline) {
  if (local.phase != Phase::online && local.phase != Phase::offline_pending) return;
  local.phase = Phase::offline_pending;
  local.count_failure = true;
  local.message = report.message();
  local.deadline = deadline;
  runs_.erase(local.group);
}

void Executor::on_offline(const std::string& name, Local& local, const monitor::Report& report, Instant now) {
  switch (local.phase) {
    case Phase::online:
    case Phase::online_pending:
      // The lease expired before the order arrived. A resource that was not started has not failed.
      if (report.order() != 0 && report.error() == static_cast<uint32_t>(ErrorCode::not_member)) {
        local.phase = Phase::offline;
        local.restarting = true;
        local.not_before = now + order_again_after;
        local.message = report.message();
        return;
      }
      fail_resource(name, local,
                    report.message().empty() ? "the resource stopped unexpectedly" : report.message(), now);
      return;
    case Phase::offline_pending:
    case Phase::terminating:
      // Only the answer to the order counts, because an unsolicited report may be older. After a reported
      // hang, any report counts.
      if (report.order() == 0 && !local.hangs && !failing(local)) return;
      break;
    case Phase::stuck:
      break;
    default:
      return;
  }
  local.phase = Phase::offline;
  local.published.clear();
  if (report.dirty()) {
    local.message = fmt::format("stopped by force: {}", report.message());
    host_.event("RESOURCE_DIRTY", name, "", "Offline", local.message);
  }
  if (local.count_failure) {
    local.count_failure = false;
    fail_resource(name, local, local.message, now);
  } else if (!report.dirty()) {
    local.message.clear();
  }
}

void Executor::on_failed(const std::string& name, Local& local, const monitor::Report& report, Instant now) {
  switch (failing(local) ? Phase::online : local.phase) {
    case Phase::offline_pending:
      if (report.order() == 0) {  // The resource had just failed, and its monitor has stopped it.
        if (!report.dirty()) fail_resource(name, local, report.message(), now);
        return;
      }
      // The orderly stop failed, so use force.
      local.message = fmt::format("the orderly stop failed: {}", report.message());
      if (ready(local)) send(name, local, monitor::Order::TERMINATE, now);
      return;
    case Phase::terminating:
      if (report.order() == 0 && report.state() == monitor::FAILED && !local.hangs)
        return;  // The answer to terminate follows.
      if (still_hangs(name, local, report, now)) return;
      // After a failed terminate, only the preempt of a disk may take the resource over.
      local.phase = Phase::stuck;
      local.deadline = now + terminate_again_after;
      local.message = fmt::format("the resource failed to stop: {}", report.message());
      host_.event("RESOURCE_STATE", name, "", "Failed", local.message);
      return;
    case Phase::online:
    case Phase::online_pending:
      if (report.dirty() && ready(local)) {  // The monitor is not sure that the resource has stopped.
        local.message = report.message();
        local.count_failure = true;
        send(name, local, monitor::Order::TERMINATE, now);
        return;
      }
      fail_resource(name, local, report.message(), now);
      return;
    default:
      return;
  }
}

// If terminate hangs, the monitor exits after DeadlockTimeout and the cleanup stops the resource. The stop
// has failed only if that does not happen either.
bool Executor::still_hangs(const std::string& name, Local& local, const monitor::Report& report,
                           Instant now) {
  if (report.error() != static_cast<uint32_t>(ErrorCode::timeout)) return false;
  const Duration limit = failover::read_resource(host_.database(), name).deadlock_timeout;
  if (limit >= Duration::milliseconds(infinite)) return false;
  local.hangs = true;
  local.deadline = now + limit + deadlock_slack;
  local.message =
      fmt::format("the force-stop hangs, so the resource monitor will be killed: {}", report.message());
  return true;
}

// Counts the failure of a stopped resource, then schedules a restart or gives up.
void Executor::fail_resource(const std::string& name, Local& local, const std::string& why, Instant now) {
  const ResourceFacts facts = failover::read_resource(host_.database(), name);
  local.published.clear();
  local.phase = Phase::failed;
  local.play_failure = local.count_failure = false;
  local.message = why.empty() ? "the resource failed without a message" : why;
  if (on_probation() && !host_.ready()) {  // The restart policy is not known yet.
    local.count_failure = true;
    return;
  }
  while (!local.failures.empty() && now - local.failures.front() > facts.restart_period)
    local.failures.pop_front();
  local.failures.push_back(now);
  host_.event("RESOURCE_STATE", name, "", "Failed", local.message);
  if (facts.maintenance || failover::read_group(host_.database(), local.group).maintenance) {
    local.failures.pop_back();  // The failure is only reported.
    return;
  }
  if (facts.restart_action != 0 && local.failures.size() <= facts.restart_threshold) {
    local.phase = Phase::offline;
    local.restarting = true;
    local.not_before = now + facts.restart_delay;
    return;
  }
  local.exhausted = true;
  local.restarting = false;
}

std::vector<std::string> Executor::held() const {
  std::vector<std::string> out;
  for (const auto& [name, local] : locals_)
    if (local.held && active(local)) out.push_back(name);
  return out;
}

void Executor::start_over(Local& local) {
  local.failures.clear();
  local.exhausted = false;
  local.restarting = false;
  local.not_before = {};
  if (local.phase != Phase::failed) return;
  local.phase = local.order == 0 ? Phase::closed : Phase::offline;
  local.count_failure = false;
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
      start_over(local);
      if (!active(local)) local.message.clear();
    }
    if (n.name == resource::FormerClaims && announced_) local.inherits_object = true;
    // Another node may have run the resource in its previous group.
    if (n.name == resource::Group || n.kind == Kind::key_created) local.clear_in = 0;
    if ((n.name == resource::Group || n.name == resource::Type || n.kind == Kind::key_deleted) && announced_)
      local.replaced = true;
    // Earlier changes are only a replay of the log.
    if (n.name == resource::FailRequest && n.kind == Kind::value_set && local.phase == Phase::online &&
        announced_)
      local.play_failure = true;
  }
  if (new_generation.empty()) return;
  for (auto& [name, local] : locals_) {
    const auto group = new_generation.find(local.group);
    if (group == new_generation.end()) continue;
    start_over(local);
    if (group->second && !active(local)) local.message.clear();
  }
}

}  // namespace holdfast::core
