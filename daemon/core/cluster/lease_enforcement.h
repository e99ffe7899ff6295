// Enforces this node's lease. Resource monitors receive it as grants, and the kernel's write gates as a
// GateLease.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "core/cluster/output.h"
#include "core/membership/membership.h"

namespace holdfast::core {

class LeaseEnforcement {
 public:
  explicit LeaseEnforcement(Membership& membership) : membership_(membership) {}

  void on_monitor_started(const std::string& monitor);
  // An adopted monitor of an earlier release keeps the silence limit of its start.
  void respect_silence_limit(Duration limit) { pace_max_ = std::min(pace_max_, limit / 3); }
  void on_monitor_died(const std::string& monitor);
  void on_confirmed(const std::string& monitor, uint64_t counter);
  // Lets monitors and gates run until this time without a lease or holdfastd. It replaces the previous time,
  // and a past time cancels it.
  void prolong(Instant until);
  Instant prolonged_until() const { return membership_.prolonged_until(); }
  // True once every monitor has acknowledged the prolongation.
  bool confirmed() const { return unconfirmed_.empty(); }
  // Adds the request to all further grants.
  void request_reset(const monitor::ResetRequest& request);
  // Makes a grant due at once.
  void hurry() { last_grant_ = {}; }
  // True if the kernel has closed the gates while the core was stalled. This incarnation can then never write
  // again.
  bool gates_closed(Instant now) const { return now >= gates_close_at_; }
  // Returns the lease to send to the gates in this step, if any.
  std::optional<GateLease> renew_gates(Instant now);
  // Returns the grant to send to the monitors in this step, if any. A node without a view has no lease.
  std::optional<monitor::ToMonitor> grant(Instant now, bool in_view);
  Instant next_deadline() const;

 private:
  bool lapses(Instant granted, Instant now) const;
  Duration pace() const;

  Membership& membership_;
  std::set<std::string> monitors_;  // that run
  Instant last_grant_;              // The initial value makes a grant due.
  Instant granted_until_;
  uint64_t counter_ = 0;
  monitor::ResetRequest reset_;
  std::set<std::string> unconfirmed_;  // monitors
  uint64_t prolonged_after_ = 0;       // The counter of the last grant before the prolongation.
  Phase gates_for_ = Phase::joining;   // The phase of the last gate renewal.
  Instant last_gates_, gates_open_until_;
  Instant gates_close_at_ = Instant::infinite();
  Duration pace_max_ = grant_pace(timing_most, false);
};

}  // namespace holdfast::core
