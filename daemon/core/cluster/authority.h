// Authority: what the working lease of this node allows on this machine. The resource monitors get it as
// grants, the write gates of the kernel as a lease of their own.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "core/cluster/output.h"
#include "core/membership/membership.h"

namespace holdfast::core {

class Authority {
 public:
  explicit Authority(Membership& membership) : membership_(membership) {}

  void on_monitor_started(const std::string& monitor);
  // An adopted monitor of an earlier release keeps the silence limit of its start.
  void respect_silence_limit(Duration limit) { pace_max_ = std::min(pace_max_, limit / 3); }
  void on_monitor_died(const std::string& monitor);
  void on_confirmed(const std::string& monitor, uint64_t counter);
  // Until then monitors and gates go on without a lease, and without the service. It replaces what they were
  // told before; a time that has passed takes that back.
  void prolong(Instant until);
  Instant prolonged_until() const { return membership_.prolonged_until(); }
  // Each monitor has said that it knows of it.
  bool confirmed() const { return unconfirmed_.empty(); }
  // A grant is due at once.
  void hurry() { last_grant_ = {}; }
  // The kernel has closed the gates while this core stood still: what this node owns cannot be written in
  // this life.
  bool gates_closed(Instant now) const { return now >= gates_close_at_; }
  // What the gates are told in this step.
  std::optional<GateLease> renew_gates(Instant now);
  // What the monitors are told in this step. Who is in no view has no lease to give.
  std::optional<monitor::ToMonitor> grant(Instant now, bool in_view);
  Instant next_deadline() const;

 private:
  bool lapses(Instant granted, Instant now) const;
  Duration pace() const;

  Membership& membership_;
  std::set<std::string> monitors_;  // that run
  Instant last_grant_;              // the distant past: due at once
  Instant granted_until_;
  uint64_t counter_ = 0;
  std::set<std::string> unconfirmed_;  // monitors
  uint64_t prolonged_after_ = 0;       // the counter of the last grant that did not tell of it
  Phase gates_for_ = Phase::joining;   // what the gates were last told, and when
  Instant last_gates_, gates_open_until_;
  Instant gates_close_at_ = Instant::infinite();
  Duration pace_max_ = grant_pace(timing_most, false);
};

}  // namespace holdfast::core
