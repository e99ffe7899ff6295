#include "core/cluster/lease_enforcement.h"

#include <algorithm>

#include "model/properties/bounds.h"

namespace holdfast::core {

void LeaseEnforcement::on_monitor_started(const std::string& monitor) {
  monitors_.insert(monitor);
  hurry();
}

void LeaseEnforcement::on_monitor_died(const std::string& monitor) {
  monitors_.erase(monitor);
  unconfirmed_.erase(monitor);
}

void LeaseEnforcement::on_confirmed(const std::string& monitor, uint64_t counter) {
  if (counter > prolonged_after_) unconfirmed_.erase(monitor);
}

void LeaseEnforcement::request_reset(const monitor::ResetRequest& request) {
  if (request.is_required() != reset_.is_required()) hurry();
  reset_ = request;
}

// A monitor that starts later receives the prolongation before its first order.
void LeaseEnforcement::prolong(Instant until) {
  membership_.set_prolonged(until);
  unconfirmed_ = monitors_;
  prolonged_after_ = counter_;
  last_gates_ = {};
  hurry();
}

// Returns true if a longer lease exists, and the grant expires before the next heartbeat. With a short lease,
// the normal pace would suspend resources between grants. The next grant also needs time to arrive.
bool LeaseEnforcement::lapses(Instant granted, Instant now) const {
  const Instant lease = membership_.lease_until();
  const Timing& timing = membership_.timing();
  return now + timing.heartbeat_interval + grant_early(timing) >= granted && granted < lease && now < lease;
}

// During a regroup, grants are sent at every heartbeat interval. Otherwise they are sent at every second
// interval.
Duration LeaseEnforcement::pace() const {
  const Duration wanted = grant_pace(membership_.timing(), membership_.phase() != Phase::member);
  return std::min(wanted, pace_max_);
}

std::optional<monitor::ToMonitor> LeaseEnforcement::grant(Instant now, bool in_view) {
  // A grant may be sent early with another step, because wake-ups dominate the cost of an idle node.
  if (monitors_.empty()) return {};
  if (!lapses(granted_until_, now) && now < last_grant_ + pace() - grant_early(membership_.timing()))
    return {};
  last_grant_ = now;
  granted_until_ = membership_.lease_until();
  monitor::ToMonitor m;
  m.mutable_grant()->set_lease_until_boottime_ns(in_view ? static_cast<uint64_t>(granted_until_.ns) : 0);
  m.mutable_grant()->set_counter(++counter_);
  m.mutable_grant()->set_prolonged_until_ns(static_cast<uint64_t>(prolonged_until().ns));
  m.mutable_grant()->set_confirm(!confirmed());
  if (reset_.number() != 0) *m.mutable_grant()->mutable_reset() = reset_;
  m.mutable_grant()->set_silence_ms(static_cast<uint32_t>(silence_limit(membership_.timing()).ms()));
  return m;
}

// No node writes to a shared disk while the membership is unstable. A member's gates are open until its lease
// expires, blocked during a regroup, and closed when it leaves. A node without a view has no gates yet. In
// maintenance, no node takes the disks over, so the gates stay open in every phase.
std::optional<GateLease> LeaseEnforcement::renew_gates(Instant now) {
  const Phase phase = membership_.phase();
  const bool prolonged = now < prolonged_until();
  if ((phase == Phase::joining || phase == Phase::forming) && !prolonged) return {};
  const bool fresh = phase != gates_for_ || (phase == Phase::member && lapses(gates_open_until_, now));
  if (phase == Phase::leaving && !fresh) return {};
  if (!fresh && now < last_gates_ + pace() - grant_early(membership_.timing())) return {};
  gates_for_ = phase;
  last_gates_ = now;
  GateLease lease{now, now};
  if (phase != Phase::leaving) {
    lease.close_at = std::max(membership_.lease_until(), now) + gate_held_max(membership_.timing());
    if (phase == Phase::member) lease.open_until = membership_.lease_until();
  }
  if (prolonged) {
    lease.open_until = std::max(lease.open_until, prolonged_until());
    lease.close_at = std::max(lease.close_at, prolonged_until() + gate_held_max(membership_.timing()));
  }
  gates_open_until_ = lease.open_until;
  gates_close_at_ = phase == Phase::leaving ? Instant::infinite() : lease.close_at;
  return lease;
}

Instant LeaseEnforcement::next_deadline() const {
  return monitors_.empty() ? Instant::infinite() : last_grant_ + pace();
}

}  // namespace holdfast::core
