// The state of one resource on this node. The machine follows the monitor's reports and the restart policy.
// It knows no other resource and sends no order: the executor decides, and tells it about each order.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "core/failover/executor/space.h"
#include "model/state/facts.h"
#include "model/state/group_state.h"
#include "proto/monitor.pb.h"

namespace holdfast::core {

class ResourceMachine {
 public:
  // In these states, no part of the resource runs.
  struct Offline {};
  struct Crashed {};  // It has stopped after a failure, which count_failure() has not seen yet.
  struct Restarting {
    Instant not_before;
  };
  struct FailedInMaintenance {};
  struct Exhausted {};  // No restart is left.
  // In these states, the resource may be running. With `has_failed`, its stop counts as a failure.
  struct Starting {
    Instant deadline;           // Each deadline backs up a timeout of the monitor.
    std::string proposed = {};  // The start waits until this value is committed as Chosen.
  };
  struct Online {
    bool must_fail = false;  // An administrator has requested a failure.
  };
  struct Stopping {
    Instant deadline;
    bool has_failed = false;
  };
  struct Terminating {
    Instant deadline;
    bool has_failed = false;
    bool hangs = false;  // The monitor will exit, and the cleanup will stop the resource.
  };
  struct StopFailed {
    Instant deadline;  // of the next attempt
    bool has_failed = false;
  };
  struct Orphaned {              // Its monitor is gone, so only a cleanup can stop it.
    bool is_unexamined = false;  // No cleanup has succeeded yet.
    bool was_exhausted = false;
  };
  using State = std::variant<Offline, Crashed, Restarting, FailedInMaintenance, Exhausted, Starting, Online,
                             Stopping, Terminating, StopFailed, Orphaned>;

  struct Event {
    std::string kind, old_value, new_value, cause;
  };
  enum class Blame : uint8_t {
    resource,     // The failure uses up a restart.
    maintenance,  // The failure is only reported.
    storage,      // All nodes have lost its disk, so it is restarted without limit.
  };

  template <typename... States>
  bool is() const {
    return (std::holds_alternative<States>(state_) || ...);
  }
  bool is_active() const { return !is<Offline, Crashed, Restarting, FailedInMaintenance, Exhausted>(); }
  bool is_pending() const { return is<Starting, Stopping, Terminating>(); }
  bool is_stuck() const { return is<StopFailed, Orphaned>(); }
  bool can_terminate() const { return is<Starting, Online, Stopping>(); }
  // True from a failure until the next start, or until the failure is forgotten.
  bool has_failed() const;
  bool must_fail() const { return is<Online>() && std::get<Online>(state_).must_fail; }
  bool awaits_cleanup() const { return is<Orphaned>() && std::get<Orphaned>(state_).is_unexamined; }
  bool is_suspended() const { return is_suspended_ && is_active(); }
  // True for an Online resource whose service a package update has stopped.
  bool awaits_update() const;
  // True if the plug-in asks for a restart that counts as no failure.
  bool wants_restart() const;
  ResourceState visible_state() const;
  // When the executor must call on_deadline(), or infinity.
  Instant deadline() const;
  // When the stopped resource may start again, or infinity.
  Instant may_start_at(const failover::ResourceFacts& facts) const;
  Instant online_since() const { return online_since_; }  // of the last successful start
  size_t failures() const { return failures_.size(); }
  const std::string& message() const { return message_; }
  const std::vector<std::string>& published() const { return published_; }
  const std::optional<Space>& space() const { return space_; }  // the last report of a file system
  // The value that the plug-in wants to have stored as Chosen, or an empty string.
  std::string chosen() const;
  std::vector<Event> take_events() { return std::exchange(events_, {}); }

  // `action` is ONLINE, OFFLINE or TERMINATE.
  void on_order(monitor::Order::Action action, const failover::ResourceFacts& facts, Instant now);
  // The report answers the last order, or is unsolicited. It can make the deadline due at once.
  void on_report(const monitor::Report& report, const failover::ResourceFacts& facts, Instant now);
  // Returns true if the resource must be terminated.
  bool on_deadline(Instant now);
  // Takes the state from a monitor of the previous incarnation.
  void adopt(const monitor::Report& report, const failover::ResourceFacts& facts, Instant now);
  // Resets the pauses between retries if the resource has run long enough. Orders and reports do this too.
  void note_uptime(Instant now);
  // The monitor has exited with the resource, or cannot start. That counts only if the resource `is_cause`.
  void on_monitor_died(bool is_cause, const std::string& why, Instant restart_at);
  void on_orphaned(const std::string& what, bool is_unexamined);
  void on_examined();
  void on_cleaned_up();
  // Marks a resource as failed that does not run.
  void fail(std::string why);
  void request_failure();
  // Applies the restart policy to a resource that is Crashed.
  void count_failure(const failover::ResourceFacts& facts, Blame blame, Instant now);
  // Sets the next start of a resource that is Crashed or Restarting, without using up a restart.
  void restart_uncounted(Instant at);
  // Turns Restarting into Exhausted. The next retry follows after the usual pause.
  void cancel_restart(Instant now);
  void forget_failures();
  // True if the last failure may have been caused by a disk that does not answer.
  bool may_blame_storage() const;
  // True if the last failure was a device that is missing or does not answer.
  bool has_found_no_device() const;
  void explain(std::string message) { message_ = std::move(message); }
  void add_published(std::string item) { published_.push_back(std::move(item)); }

 private:
  void on_online(const monitor::Report& report, bool only_suspension, Instant now);
  void on_progress(const monitor::Report& report, const failover::ResourceFacts& facts, Instant now);
  void on_offline(const monitor::Report& report, Instant now);
  void on_failed(const monitor::Report& report, const failover::ResourceFacts& facts, Instant now);
  void fail_to_stop(const std::string& why, Instant now);
  void tell(const char* state, std::string cause) {
    events_.push_back({"RESOURCE_STATE", "", state, std::move(cause)});
  }

  State state_;
  std::deque<Instant> failures_;  // within RestartPeriod
  uint64_t retries_ = 0;  // The starts after Exhausted, since the resource last ran for `proven_after`.
  ErrorCode error_ = ErrorCode::ok;  // of the last failure, if the monitor has named one
  Instant online_since_;
  bool is_suspended_ = false;
  std::string message_;
  std::vector<std::string> published_;
  std::optional<Space> space_;
  std::vector<Event> events_;
};

}  // namespace holdfast::core
