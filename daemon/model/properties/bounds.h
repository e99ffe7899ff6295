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
// Returns the longest time that `d` can take on another node's clock.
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
// The maximum age of the newest heartbeat that all members have echoed, without packet loss. The echo waits
// for the peer's next heartbeat, and stays the newest for one more interval.
constexpr Duration echo_age_max(const Timing& t) {
  return t.heartbeat_interval * 2;
}
// The interval between lease grants to the resource monitor.
constexpr Duration grant_pace(const Timing& t, bool in_regroup) {
  return t.heartbeat_interval * (in_regroup ? 1 : 2);
}
// A grant may be sent this much early, because wakeups are the main cost of an idle node.
constexpr Duration grant_early(const Timing& t) {
  return t.heartbeat_interval / 2;
}
// Monitors terminate their resources after this silence. A pause that the cluster tolerates stops nothing.
constexpr Duration silence_limit(const Timing& t) {
  return std::max(t.monitor_silence, lease(t));
}
// The time from a node's last heartbeat to the regroup that removes it, if the network delay is at most one
// interval.
constexpr Duration detection_max(const Timing& t) {
  return t.heartbeat_timeout + t.heartbeat_interval;
}

// --- Starvation ---

// The core ignores shorter scheduling delays.
inline constexpr Duration lateness_noticed = Duration::milliseconds(50);
// After a scheduling delay of this length, a node must listen before it suspects other nodes.
constexpr Duration starved_after(const Timing& t) {
  return t.heartbeat_timeout / 2;
}
// ... for this time, because the heartbeats that it missed are still in the socket.
constexpr Duration listening_time(const Timing& t) {
  return t.heartbeat_interval * 2;
}

// --- Regroup ---

// The interval between datagrams in a regroup.
inline constexpr Duration regroup_tick = Duration::milliseconds(10);
// The slower pace after a nomination is accepted and no news has arrived for this time. Arbitration may take
// seconds, and its threads have lower priority than the heartbeats.
inline constexpr Duration regroup_slow_tick = Duration::milliseconds(100);
// How long a regroup waits for a joining node, which must not delay the members.
inline constexpr Duration joiner_timeout = Duration::milliseconds(200);
// Delay before the next attempt after a view has excluded a joining node.
inline constexpr Duration join_pause = Duration::seconds(1);
// The scheduler waits this long for the first update of a node that has joined.
inline constexpr Duration arrival_max = Duration::seconds(1);
// A nominee that does not reach the quorum LUN, while another member does, is replaced after this time ...
inline constexpr Duration nominee_timeout = Duration::seconds(3);
// The same limit for the quorum owner outside a regroup.
inline constexpr Duration owner_degraded_max = Duration::seconds(3);
// Time allowed for arbitration on a responsive LUN, including the arbitration delay.
inline constexpr Duration arbitration_allowance = Duration::seconds(1);
// An ordinary regroup takes at most two timeouts, for the first failure and one more, plus the arbitration.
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
// A blocked write gate closes permanently only after every event that could reopen it has timed out.
constexpr Duration gate_held_max(const Timing& t) {
  return regroup_max(t) + t.quorum_stall_max + lease(t);
}

// --- Quorum (docs/internals/protocols/quorum.md) ---

// The timeouts for one command to the quorum LUN, and for opening a session.
inline constexpr Duration lun_command_max = Duration::milliseconds(2000);
inline constexpr Duration lun_open_max = Duration::milliseconds(1000);
// A quorum owner whose key was replaced learns within this time whether the new view includes it.
inline constexpr Duration arbitration_known_within = Duration::seconds(10);
// How often the quorum owner writes the disk heartbeat, and how often the other nodes read it.
inline constexpr Duration disk_heartbeat_interval = Duration::milliseconds(200);
inline constexpr Duration watch_interval = Duration::milliseconds(500);
// After a regroup, the disk heartbeats on witnesses give way to the recovery for at most this time.
constexpr Duration disk_heartbeat_yield_max(const Timing& t) {
  return std::min(Duration::seconds(1), t.quorum_stall_max / 4);
}
// The interval for an idle file witness, while all nodes are in contact. Safety does not depend on it.
inline constexpr Duration idle_disk_heartbeat_interval = Duration::seconds(15);
// A witness is idle this long after its last use. The other nodes have then read two later heartbeats.
inline constexpr Duration witness_idle_after = watch_interval * 3;
// The nodes are in contact until the newest heartbeat that all of them have echoed has this age.
constexpr Duration contact_age_max(const Timing& t) {
  return echo_age_max(t) + t.heartbeat_interval;
}
// There is no arbitration delay if the disk heartbeat has not changed for this time.
inline constexpr Duration disk_heartbeat_stale_after = disk_heartbeat_interval * 2;
// A worse partition delays its arbitration so that a better partition wins. It waits one step if it has
// neither the quorum owner nor a majority, and two steps if it is a minority.
inline constexpr Duration arbitration_delay_step = Duration::milliseconds(150);
inline constexpr Duration arbitration_delay_max = arbitration_delay_step * 3;
// False if the failure of one node can outlast the leases of the other nodes.
constexpr bool has_margin_for_regroup(const Timing& t) {
  return t.lease_margin >= t.heartbeat_interval + arbitration_delay_step + regroup_tick * 3;
}
// A partition without a majority that has lost its connectivity waits this long instead, plus the step for
// the quorum owner. The nodes detect a partition up to one heartbeat interval apart.
constexpr Duration poor_connectivity_delay(const Timing& t) {
  return Duration::milliseconds(500) + t.heartbeat_interval;
}
// A LUN counts as unreachable if arbitration gets no response for this time: in a regroup, and when forming.
inline constexpr Duration arbitration_timeout = Duration::seconds(2);
inline constexpr Duration forming_timeout = Duration::seconds(5);
// The pauses between arbitration rounds. The first retries are quick, because the state has just changed.
inline constexpr int arbitration_quick_rounds = 10;
inline constexpr Duration arbitration_pause_quick = Duration::milliseconds(1);
inline constexpr Duration arbitration_pause = Duration::milliseconds(100);

// --- Connectivity (docs/internals/protocols/connectivity.md) ---

// The time between rounds of probes, and how long a round waits for answers.
inline constexpr Duration probe_interval = Duration::seconds(1);
inline constexpr Duration probe_timeout = Duration::milliseconds(200);
// After this silence of a member, a round begins every probe_timeout, so that arbitration has current
// results.
constexpr Duration quick_probes_after(const Timing& t) {
  return t.heartbeat_interval * 5 / 2;
}
// A check fails after this number of bad results in a row, which must also span this time.
inline constexpr int connectivity_results_min = 3;
inline constexpr Duration connectivity_failed_after = Duration::seconds(3);
// A failed check must pass for this time. The time doubles with each failure that follows a recovery within
// `connectivity_flap_memory`.
inline constexpr Duration connectivity_recovery_min = Duration::seconds(5);
inline constexpr Duration connectivity_recovery_max = Duration::seconds(320);
inline constexpr Duration connectivity_flap_memory = Duration::seconds(600);
// If a group returns from a better connected node, it does not try that node again for this time.
inline constexpr Duration connectivity_retry_after = Duration::seconds(600);

// --- Forming ---

// After an orderly shutdown, a starting node listens for other starting nodes, so that only one node forms
// the cluster.
constexpr Duration gathering_time(const Timing& t) {
  return t.heartbeat_interval * 3;
}
// Otherwise the node listens for an existing cluster until every member has had time to connect.
constexpr Duration forming_grace(const Timing& t) {
  return redial_max + gathering_time(t);
}
// A forming node challenges the quorum owner if its key and disk heartbeat are unchanged for this time.
constexpr Duration forming_wait(const Timing& t) {
  return t.quorum_stall_max + lease(t);
}
// A forming node waits this long for the witnesses beyond a majority, because they may reveal a rollback.
inline constexpr Duration all_witnesses_wait = Duration::seconds(5);
// Forming ignores older reads of the LUN.
inline constexpr Duration head_fresh_max = Duration::seconds(2);
// The pause after a failed attempt to form the cluster.
inline constexpr Duration forming_pause = Duration::seconds(1);

// --- Updates (docs/internals/protocols/updates.md) ---

// A request waits this time for a quorum that does not answer, then it is refused; and in all so long.
inline constexpr Duration request_hold_max = Duration::seconds(15);
inline constexpr Duration request_max = Duration::seconds(30);
// Maximum time until a logged update is also in a checkpoint.
inline constexpr Duration log_checkpoint_max = Duration::seconds(3600);
// The recovery of a view takes one timeout for the members' reports, and one for sending missing updates.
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
// The pause before a failed force-stop is retried.
inline constexpr Duration terminate_again_after = Duration::seconds(5);
// Intermediate states of a group are published only after this time, so a quick move needs one update instead
// of one for each step.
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
// The first pause before a failed group is retried, if RetryPeriodOnFailure is unset.
inline constexpr Duration first_retry_after = Duration::seconds(60);
// A failure within this time after a recovery continues the outage, so a slow crash also gets longer pauses.
inline constexpr Duration outage_ends_after = Duration::seconds(900);
// QuarantineThreshold counts the unexpected departures within this period.
inline constexpr Duration departures_period = Duration::seconds(3600);
// The allowed duration of node maintenance.
inline constexpr Duration maintenance_min = Duration::seconds(10),
                          maintenance_max = Duration::seconds(86'400);
// With less maintenance time left, a restart of holdfastd moves the groups away as usual.
inline constexpr Duration restart_allowance = Duration::seconds(5);
// A stopping node in maintenance waits this long for its join, which it needs to end the maintenance.
inline constexpr Duration stop_join_max = Duration::seconds(30);

// --- Node fencing (docs/internals/protocols/node-fencing.md) ---

// Time for the reset itself, and for the granularity of the watchdog's timer.
inline constexpr Duration reset_allowance = Duration::seconds(1);
// How long a group with AwaitReset waits after its owner was removed. The last feeding is at the end of the
// lease. Linux feeds the device once more when the monitor exits, so the timeout counts twice. The extra
// eighth allows for a slow timer.
constexpr Duration reset_wait(const Timing& t, Duration watchdog_timeout) {
  return takeover_wait(t) + watchdog_timeout * 9 / 4 + reset_allowance;
}
// A member is fenced only if its stop still fails after two more attempts.
inline constexpr Duration fence_member_after = terminate_again_after * 2 + Duration::seconds(2);
// A fence has failed after this number of attempts, with this pause between them.
inline constexpr int fence_attempts = 3;
inline constexpr Duration fence_retry_after = Duration::seconds(5);
// How often a fence device is asked for the power state, after "on" and after "off".
inline constexpr Duration fence_test_interval = Duration::seconds(300),
                          fence_test_retry_after = Duration::seconds(30);
// After a failure the pause starts at `fence_test_interval`, and grows to this limit.
inline constexpr Duration fence_test_pause_max = Duration::seconds(3600);
// If the victim still renews the lease of the quorum owner after this time, the agent was wrong.
constexpr Duration fence_silence_within(const Timing& t) {
  return takeover_wait(t) * 2;
}

// --- An unplanned takeover, measured from the last heartbeat of the old owner ---

// The new owner is committed by then, if the LUN responds and at most one more node fails in the regroup.
constexpr Duration takeover_decided_max(const Timing& t) {
  return detection_max(t) + regroup_max(t) + recovery_max(t) + t.update_timeout;
}
// Resources that are not disk-fenced may start then. The last heartbeat may be in transit for one interval.
constexpr Duration takeover_unguarded_from(const Timing& t) {
  return t.heartbeat_interval + takeover_wait(t);
}
// An address has been probed and answers, if no other host claimed it.
constexpr Duration address_probe_time = address_probe_interval * address_probe_count;
constexpr Duration takeover_address_max(const Timing& t) {
  return std::max(takeover_decided_max(t), takeover_unguarded_from(t)) + address_probe_time;
}

}  // namespace holdfast::core
