// All time bounds that safety or a documented promise depends on. Each is a formula over the timing
// properties, or a constant. docs/reference/TIMING.md is generated from them, and timing_catalog.cc checks
// their relations.
#pragma once

#include <algorithm>

#include "model/properties/timing_settings.h"

namespace holdfast::core {

// --- Clocks ---

// Oscillators of servers stay within 100 ppm of each other; ten times that covers virtual machines.
inline constexpr int64_t clock_drift_ppm = 1000;
// What another node's clock may make of `d`.
constexpr Duration with_drift(Duration d) {
  return d + d / (1'000'000 / clock_drift_ppm);
}

// --- Heartbeats and leases (docs/internals/protocols/membership.md) ---

// A heartbeat may be sent this much early, to share a wakeup.
constexpr Duration heartbeat_early(const Timing& t) {
  return t.heartbeat_interval / 5;
}
// How long a node may act without hearing anything new, counted from the send time of an echoed heartbeat.
constexpr Duration lease(const Timing& t) {
  return t.heartbeat_timeout + t.lease_margin;
}
// How long the others wait, by their own clocks, until a removed node's lease has certainly run out.
constexpr Duration takeover_wait(const Timing& t) {
  return with_drift(lease(t));
}
// Additional wait per resource of the removed node: twice the time that suspending takes on two cores.
inline constexpr Duration hold_each = Duration::microseconds(500);
// A shorter timing does not reach all nodes at once, so the old lease applies for this time.
constexpr Duration old_lease_kept(Duration old_lease) {
  return old_lease * 2;
}
// The age of the newest heartbeat that everybody has echoed, in a cluster that loses nothing: it waits for
// the peer's next heartbeat, and stays the newest until the one after it.
constexpr Duration echo_age_max(const Timing& t) {
  return t.heartbeat_interval * 2;
}
// Time between two grants of the lease to the resource monitor ...
constexpr Duration grant_pace(const Timing& t, bool in_regroup) {
  return t.heartbeat_interval * (in_regroup ? 1 : 2);
}
// ... which may go so much before their time, since most of an idle node's cost are wakeups.
constexpr Duration grant_early(const Timing& t) {
  return t.heartbeat_interval / 2;
}
// Monitors terminate their resources after this silence. A pause that the cluster tolerates stops nothing.
constexpr Duration silence_limit(const Timing& t) {
  return std::max(t.monitor_silence, lease(t));
}
// From a node's last sign of life to the regroup that removes it, on a network that takes no longer than an
// interval.
constexpr Duration detection_max(const Timing& t) {
  return t.heartbeat_timeout + t.heartbeat_interval;
}

// --- Starvation ---

// A core that ran later than this is worth a look at all.
inline constexpr Duration lateness_noticed = Duration::milliseconds(50);
// A node whose core was late by so much must listen before it accuses others ...
constexpr Duration starved_after(const Timing& t) {
  return t.heartbeat_timeout / 2;
}
// ... for this time, because the heartbeats that it missed are still in the socket.
constexpr Duration listening_time(const Timing& t) {
  return t.heartbeat_interval * 2;
}

// --- Regroup ---

// Pace of datagrams in a regroup.
inline constexpr Duration regroup_tick = Duration::milliseconds(10);
// The slower pace after a nomination is accepted and no news has arrived for this time. Arbitration may take
// seconds, and its threads have lower priority than the heartbeats.
inline constexpr Duration regroup_slow_tick = Duration::milliseconds(100);
// How long a joining node is waited for in a regroup: it must not hold up the members.
inline constexpr Duration joiner_timeout = Duration::milliseconds(200);
// Delay before the next attempt after a view has excluded a joining node.
inline constexpr Duration join_pause = Duration::seconds(1);
// The scheduler waits this long for the first update of a node that has joined.
inline constexpr Duration arrival_max = Duration::seconds(1);
// A nominee that does not reach the quorum LUN, while another member does, is replaced after this time ...
inline constexpr Duration nominee_timeout = Duration::seconds(3);
// ... and so is an owner outside a regroup.
inline constexpr Duration owner_degraded_max = Duration::seconds(3);
// Time allowed for arbitration on a responsive LUN, including the arbitration delay.
inline constexpr Duration arbitration_allowance = Duration::seconds(1);
// An ordinary regroup: two timeouts for the slowest opinion (its own death, and that of one more node on the
// way), and the contest.
constexpr Duration regroup_max(const Timing& t) {
  return t.heartbeat_timeout * 2 + arbitration_allowance;
}
// A node leaves the cluster if a regroup has not finished within this time.
constexpr Duration regroup_give_up(const Timing& t) {
  return t.quorum_stall_max;
}
// A pruned node leaves when it learns the winner, or after this time.
constexpr Duration pruned_max(const Timing& t) {
  return t.heartbeat_timeout + arbitration_allowance;
}
// The write gate: a held one closes for good only after everything that could still open it again.
constexpr Duration gate_held_max(const Timing& t) {
  return regroup_max(t) + t.quorum_stall_max + lease(t);
}

// --- Quorum (docs/internals/protocols/quorum.md) ---

// One command to the quorum LUN; opening a session to it.
inline constexpr Duration lun_command_max = Duration::milliseconds(2000);
inline constexpr Duration lun_open_max = Duration::milliseconds(1000);
// A holder whose key was replaced learns within this time what came of it: a view with it or without it.
inline constexpr Duration arbitration_known_within = Duration::seconds(10);
// The owner's beacon, and how often the others look at it.
inline constexpr Duration disk_heartbeat_interval = Duration::milliseconds(200);
inline constexpr Duration watch_interval = Duration::milliseconds(500);
// There is no arbitration delay if the disk heartbeat has not changed for this time.
inline constexpr Duration disk_heartbeat_stale_after = disk_heartbeat_interval * 2;
// A worse set lets the better one win: one step for lacking the holder without being a majority, two for
// being a minority.
inline constexpr Duration arbitration_delay_step = Duration::milliseconds(150);
inline constexpr Duration arbitration_delay_max = arbitration_delay_step * 3;
// A LUN counts as unreachable if arbitration gets no response for this time: in a regroup, and when forming.
inline constexpr Duration arbitration_timeout = Duration::seconds(2);
inline constexpr Duration forming_timeout = Duration::seconds(5);
// Pause between two rounds of a contest: at once a few times, since something changed meanwhile; then slowly.
inline constexpr int arbitration_quick_rounds = 10;
inline constexpr Duration arbitration_pause_quick = Duration::milliseconds(1);
inline constexpr Duration arbitration_pause = Duration::milliseconds(100);

// --- Forming ---

// After an orderly shutdown, a starting node listens for other starting nodes, so that only one node forms
// the cluster.
constexpr Duration gathering_time(const Timing& t) {
  return t.heartbeat_interval * 3;
}
// Else it listens for a cluster to join: until every member has dialed it, and was heard.
constexpr Duration forming_grace(const Timing& t) {
  return redial_max + gathering_time(t);
}
// It challenges a quorum whose key and beacon stood still this long.
constexpr Duration forming_wait(const Timing& t) {
  return t.quorum_stall_max + lease(t);
}
// What was read of the LUN before that is no news.
inline constexpr Duration head_fresh_max = Duration::seconds(2);
// After a failed attempt.
inline constexpr Duration forming_pause = Duration::seconds(1);

// --- Updates (docs/internals/protocols/updates.md) ---

// A request waits this time for a quorum that does not answer, then it is refused; and in all so long.
inline constexpr Duration request_hold_max = Duration::seconds(15);
inline constexpr Duration request_max = Duration::seconds(30);
// Maximum time until a logged update is also in a checkpoint.
inline constexpr Duration log_checkpoint_max = Duration::seconds(3600);
// Recovery of a view: one timeout for the reports of the members, one for what they lacked.
constexpr Duration recovery_max(const Timing& t) {
  return t.update_timeout * 2;
}

// --- Resources (docs/internals/protocols/monitor.md, docs/internals/protocols/failover.md) ---

// The monitor keeps the limits of its resources and says so; after this time more it is taken for one that
// does not.
inline constexpr Duration report_slack = Duration::seconds(5);
inline constexpr Duration terminate_report_max = terminate_max + report_slack;
// A terminate hangs. Its monitor ends for it after DeadlockTimeout and is swept; this time after that at
// most.
inline constexpr Duration deadlock_slack = ending_lost.end + sweep_wait_max + report_slack;
// A resource whose terminate failed is terminated again.
inline constexpr Duration terminate_again_after = Duration::seconds(5);
// While a group is on its way, states are published only when the way takes this long: a quick move needs one
// update for all its resources instead of one for each step.
inline constexpr Duration publish_after = Duration::milliseconds(100);
// An online order that was delayed for longer than this is refused.
inline constexpr Duration order_valid = Duration::seconds(30);
// An orderly stop becomes a forced stop after this time. The monitor then stops the remaining resources by
// itself.
inline constexpr Duration orderly_stop_max = Duration::seconds(600);
inline constexpr Duration leave_max = terminate_max;
// A stopping node waits this long for the update that announces its stop.
inline constexpr Duration stop_notice_max = Duration::seconds(3);

// --- Nodes that come and go (docs/internals/protocols/failover.md) ---

// A returned node must stay up for this time before a failback. An unhealthy node is checked again later.
inline constexpr Duration failback_settled_after = Duration::seconds(60);
inline constexpr Duration failback_recheck_after = Duration::seconds(10);
// See model/state/supervised.h. It is longer than the default interval of the quick health check.
inline constexpr Duration proven_after = Duration::seconds(10);
// A command that starts resources succeeds only if they are still online after this time.
inline constexpr Duration start_confirmed_after = Duration::milliseconds(250);
// QuarantineThreshold counts departures without a word within this.
inline constexpr Duration departures_period = Duration::seconds(3600);
// How long a maintenance of a node may be.
inline constexpr Duration maintenance_min = Duration::seconds(10),
                          maintenance_max = Duration::seconds(86'400);
// With less of it left a restart moves the groups away, as it does without one.
inline constexpr Duration restart_allowance = Duration::seconds(5);

// --- An unplanned takeover, from the last sign of life of the old owner ---

// The new owner is committed. Supposes a LUN that answers, and no more than one more death, in the regroup.
constexpr Duration takeover_decided_max(const Timing& t) {
  return detection_max(t) + regroup_max(t) + recovery_max(t) + t.update_timeout;
}
// What no reservation guards may start: its last heartbeat may be an interval under way.
constexpr Duration takeover_unguarded_from(const Timing& t) {
  return t.heartbeat_interval + takeover_wait(t);
}
// An address has been probed and answers, if no other host claimed it.
constexpr Duration address_probe_time = address_probe_interval * address_probe_count;
constexpr Duration takeover_address_max(const Timing& t) {
  return std::max(takeover_decided_max(t), takeover_unguarded_from(t)) + address_probe_time;
}

}  // namespace holdfast::core
