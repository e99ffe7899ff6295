#include "core/failover/executor/resource_machine.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "model/properties/bounds.h"
#include "model/state/retries.h"
#include "proto/published.h"

namespace holdfast::core {

using failover::ResourceFacts;

namespace {

constexpr Duration order_again_after = Duration::milliseconds(50);
constexpr Duration storage_recheck_after = Duration::seconds(5);

std::vector<std::string> published_by(const monitor::Report& report) {
  std::vector<std::string> items;
  for (const auto& value : report.published())
    if (value.name() != published_name::space || !parse_space(value.value()))
      items.push_back(value.name() + "=" + value.value());
  return items;
}

std::optional<Space> space_in(const monitor::Report& report) {
  for (const auto& value : report.published())
    if (value.name() == published_name::space) return parse_space(value.value());
  return std::nullopt;
}

// Returns why a package update keeps the service stopped, or an empty string.
std::string update_wait_in(const std::vector<std::string>& published) {
  return published_value(published, published_name::update).empty()
             ? ""
             : published_value(published, published_name::waiting);
}

bool is_solicited(const monitor::Report& report) {
  return report.order() != 0;
}

}  // namespace

bool ResourceMachine::has_failed() const {
  return is<Crashed, Restarting, FailedInMaintenance, Exhausted>() ||
         std::visit(
             [](const auto& state) {
               if constexpr (requires { state.has_failed; }) return state.has_failed;
               return false;
             },
             state_);
}

Instant ResourceMachine::deadline() const {
  return std::visit(
      [](const auto& state) {
        if constexpr (requires { state.deadline; }) return state.deadline;
        return Instant::infinite();
      },
      state_);
}

std::string ResourceMachine::chosen() const {
  if (const auto* starting = std::get_if<Starting>(&state_)) return starting->proposed;
  return is<Online>() ? published_value(published_, published_name::chosen) : "";
}

bool ResourceMachine::awaits_update() const {
  return is<Online>() && !update_wait_in(published_).empty();
}

bool ResourceMachine::wants_restart() const {
  return is<Online>() && published_value(published_, published_name::update) == update_phase::restart;
}

ResourceState ResourceMachine::visible_state() const {
  if (is<Offline>()) return ResourceState::offline;
  if (is<Starting, Restarting>() || awaits_update()) return ResourceState::online_pending;
  if (is<Online>()) return ResourceState::online;
  return is<Stopping, Terminating, Crashed>() ? ResourceState::offline_pending : ResourceState::failed;
}

Instant ResourceMachine::may_start_at(const ResourceFacts& facts) const {
  if (is<Offline, FailedInMaintenance>()) return {};
  if (const auto* restarting = std::get_if<Restarting>(&state_)) return restarting->not_before;
  const auto pause = failover::retry_pause(facts, retries_);
  return is<Exhausted>() && pause && !failures_.empty() ? failures_.back() + *pause : Instant::infinite();
}

bool ResourceMachine::may_blame_storage() const {
  using enum ErrorCode;
  return !is_in(error_, std::array{conflict, invalid_argument, unsupported, corrupt, foreign, permission});
}

bool ResourceMachine::has_found_no_device() const {
  using enum ErrorCode;
  return is_in(error_, std::array{not_found, unreachable, timeout, connection_lost});
}

void ResourceMachine::on_order(monitor::Order::Action action, const ResourceFacts& facts, Instant now) {
  const Instant limit = now + facts.pending_timeout + report_slack;
  HOLDFAST_ASSERT(!is<Orphaned>());  // R7
  HOLDFAST_ASSERT(is_active() == (action != monitor::Order::ONLINE));
  note_uptime(now);
  if (action == monitor::Order::ONLINE) {
    if (is<Exhausted>()) ++retries_;
    error_ = ErrorCode::ok;
    published_.clear();
    space_.reset();
    state_ = Starting{limit};
  } else if (action == monitor::Order::OFFLINE) {
    state_ = Stopping{limit};
  } else {
    if (must_fail()) message_ = "an administrator simulated a failure";
    state_ = Terminating{now + terminate_report_max, has_failed() || must_fail()};
  }
}

void ResourceMachine::on_report(const monitor::Report& report, const ResourceFacts& facts, Instant now) {
  if (is<Orphaned>()) return;
  const bool suspension_changed = std::exchange(is_suspended_, report.held()) != report.held();
  if (suspension_changed)
    events_.push_back({"RESOURCE_HELD", "", report.held() ? "held" : "released",
                       report.held() ? "this node has lost contact with the cluster (lease expired)"
                                     : "the resource is no longer suspended"});
  if (!is_active()) return;
  if (report.error() != 0 && !has_failed()) error_ = static_cast<ErrorCode>(report.error());
  note_uptime(now);
  switch (report.state()) {
    case monitor::ONLINE:
      return on_online(report, suspension_changed && report.published().empty(), now);
    case monitor::ONLINE_PENDING:
    case monitor::OFFLINE_PENDING:
      return on_progress(report, facts, now);
    case monitor::OFFLINE:
      return on_offline(report, now);
    case monitor::FAILED:
      return on_failed(report, facts, now);
    default:
      return;
  }
}

void ResourceMachine::on_online(const monitor::Report& report, bool only_suspension, Instant now) {
  if (!is<Starting, Online>() || (is<Online>() && only_suspension)) return;
  const bool had_failed_check = !published_value(published_, published_name::failed_check).empty();
  const std::string last_wait = update_wait_in(published_);
  published_ = published_by(report);
  space_ = space_in(report);
  const std::string wait = update_wait_in(published_);
  message_ = wait.empty() ? report.message() : wait;
  if (const auto failure = published_value(published_, published_name::failed_check);
      failure.empty() == had_failed_check)
    tell(failure.empty() ? "Online" : "Failed", failure);
  if (is<Online>() && wait == last_wait) return;
  if (!is<Online>()) state_ = Online{};
  online_since_ = now;
  tell(wait.empty() ? "Online" : "OnlinePending", message_);
}

void ResourceMachine::on_progress(const monitor::Report& report, const ResourceFacts& facts, Instant now) {
  // The monitor has begun to stop a failed resource, which can take as long as an orderly stop.
  if (!is_solicited(report) && report.error() != 0 && is<Online, Stopping>()) {
    state_ = Stopping{now + facts.pending_timeout + report_slack, true};
    message_ = report.message();
  }
  if (auto* stopping = std::get_if<Stopping>(&state_))
    stopping->deadline = std::max(stopping->deadline, now + facts.pending_timeout);
  auto* starting = std::get_if<Starting>(&state_);
  if (starting == nullptr) return;
  starting->deadline = std::max(starting->deadline, now + facts.pending_timeout);
  starting->proposed = published_value(published_by(report), published_name::proposed);
  if (const auto cause = published_value(published_by(report), published_name::waiting);
      !cause.empty() && cause != message_)
    tell("OnlinePending", message_ = cause);
}

void ResourceMachine::on_offline(const monitor::Report& report, Instant now) {
  if (is<Starting, Online>()) {
    // The lease expired before the order arrived. A resource that was not started has not failed.
    if (!is_solicited(report) || error_ != ErrorCode::not_member)
      return fail(report.message().empty() ? "the resource stopped unexpectedly" : report.message());
    state_ = Restarting{now + order_again_after};
    return tell("Offline", message_ = report.message());
  }
  // Only the answer to the order counts, because an unsolicited report may be older.
  const auto* terminating = std::get_if<Terminating>(&state_);
  const bool expects_answer = terminating != nullptr ? !terminating->hangs : is<Stopping>() && !has_failed();
  if (expects_answer && !is_solicited(report)) return;
  if (report.dirty()) {
    message_ = report.message();
    if (message_.find("by force") == std::string::npos) message_.insert(0, "stopped by force: ");
    events_.push_back({"RESOURCE_DIRTY", "", "Offline", message_});
  }
  if (has_failed()) return fail(message_);
  state_ = Offline{};
  published_.clear();
  if (!report.dirty()) message_.clear();
  tell("Offline", report.message());
}

void ResourceMachine::on_failed(const monitor::Report& report, const ResourceFacts& facts, Instant now) {
  if (auto* terminating = std::get_if<Terminating>(&state_)) {
    if (!is_solicited(report) && !terminating->hangs) return;  // The answer to the order follows.
    // After DeadlockTimeout, the monitor exits and the cleanup stops the resource. The stop has failed only
    // if that does not happen either.
    if (report.error() != static_cast<uint32_t>(ErrorCode::timeout) ||
        facts.deadlock_timeout >= Duration::milliseconds(infinite))
      return fail_to_stop(report.message(), now);
    terminating->hangs = true;
    terminating->deadline = now + facts.deadlock_timeout + deadlock_slack;
    message_ =
        fmt::format("the force-stop hangs, so the resource monitor will be killed: {}", report.message());
  } else if (is<Stopping>() && !has_failed()) {
    if (is_solicited(report)) {
      message_ = fmt::format("the orderly stop failed: {}", report.message());
      state_ = Stopping{now};
    } else if (!report.dirty()) {  // The resource had just failed, and its monitor has stopped it.
      fail(report.message());
    }
  } else if (can_terminate()) {
    if (!report.dirty()) return fail(report.message());
    message_ = report.message();  // The monitor is not sure that the resource has stopped.
    state_ = Stopping{now, true};
  }
}

bool ResourceMachine::on_deadline(Instant now) {
  if (is<Terminating>()) {
    fail_to_stop("the resource monitor did not answer the order to force-stop", now);
    return false;
  }
  if (is<Starting>()) {
    message_ = "the resource did not come online within PendingTimeout";
    state_ = Stopping{now, true};
  }
  return true;
}

// After a failed terminate, only the preempt of a disk may take the resource over.
void ResourceMachine::fail_to_stop(const std::string& why, Instant now) {
  state_ = StopFailed{now + terminate_again_after, has_failed()};
  tell("Failed", message_ = fmt::format("the resource failed to stop: {}", why));
}

// The monitor enforces the timeouts of the orders that it has already.
void ResourceMachine::adopt(const monitor::Report& report, const ResourceFacts& facts, Instant now) {
  const bool is_failing = report.state() == monitor::OFFLINE_PENDING && report.error() != 0;
  if (is_failing) message_ = report.message();
  if (report.dirty()) {
    if (!is_failing) message_ = "the resource was stopping when holdfastd restarted";
    state_ = Stopping{now, is_failing};
  } else if (report.state() == monitor::OFFLINE_PENDING) {
    state_ = Stopping{Instant::infinite(), is_failing};
  } else if (report.state() != monitor::OFFLINE) {
    state_ = Starting{Instant::infinite()};
    on_report(report, facts, now);
  }
}

void ResourceMachine::note_uptime(Instant now) {
  if (is<Online>() && now - online_since_ >= proven_after) retries_ = 0;
}

void ResourceMachine::on_monitor_died(bool is_cause, const std::string& why, Instant restart_at) {
  const bool was_running = is<Starting, Online>() || (is<Stopping>() && has_failed());
  published_.clear();
  if (is_active() && !was_running) {
    state_ = Offline{};
  } else if (is_cause) {
    fail(fmt::format("the resource monitor died: {}", why));
  } else {  // A monitor's death must not use up the restarts of a whole group.
    state_ = Restarting{restart_at};
    tell("Failed", message_ = "the resource monitor died");
  }
}

void ResourceMachine::on_orphaned(const std::string& what, bool is_unexamined) {
  message_ = fmt::format("the resource failed to stop: {}", what);
  published_.clear();
  if (is<Orphaned>()) return;
  state_ = Orphaned{is_unexamined, is<Exhausted>()};
  tell("Failed", message_);
}

void ResourceMachine::on_examined() {
  if (auto* orphaned = std::get_if<Orphaned>(&state_)) orphaned->is_unexamined = false;
}

void ResourceMachine::on_cleaned_up() {
  HOLDFAST_ASSERT(is<Orphaned>() && !awaits_cleanup());  // R7
  state_ = std::get<Orphaned>(state_).was_exhausted ? State(Exhausted{}) : State(Offline{});
  message_ = "the resource has now stopped, after an earlier attempt failed";
  events_.push_back({"RESOURCE_STATE", "Failed", "Offline", message_});
}

void ResourceMachine::fail(std::string why) {
  state_ = Crashed{};
  published_.clear();
  tell("Failed", message_ = why.empty() ? "the resource failed without a message" : std::move(why));
}

void ResourceMachine::request_failure() {
  if (auto* online = std::get_if<Online>(&state_)) online->must_fail = true;
}

void ResourceMachine::count_failure(const ResourceFacts& facts, Blame blame, Instant now) {
  HOLDFAST_ASSERT(is<Crashed>());
  std::erase_if(failures_, [&](Instant at) { return now - at > facts.restart_period; });
  if (blame == Blame::maintenance) {
    state_ = FailedInMaintenance{};
  } else if (blame == Blame::storage && facts.restart_action != failover::RestartAction::none) {
    state_ = Restarting{now + std::max(facts.restart_delay, storage_recheck_after)};
  } else {
    failures_.push_back(now);
    const bool restarts =
        facts.restart_action != failover::RestartAction::none && failures_.size() <= facts.restart_threshold;
    state_ = restarts ? State(Restarting{now + facts.restart_delay}) : State(Exhausted{});
  }
}

void ResourceMachine::restart_uncounted(Instant at) {
  HOLDFAST_ASSERT((is<Crashed, Restarting>()));
  state_ = Restarting{at};
}

void ResourceMachine::cancel_restart(Instant now) {
  if (!is<Restarting>()) return;
  if (failures_.empty()) failures_.push_back(now);  // The pause counts from the last failure.
  state_ = Exhausted{};
}

void ResourceMachine::forget_failures() {
  failures_.clear();
  retries_ = 0;
  if (!is_active()) state_ = Offline{};
  if (auto* orphaned = std::get_if<Orphaned>(&state_)) orphaned->was_exhausted = false;
}

}  // namespace holdfast::core
