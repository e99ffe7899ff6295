#include "model/properties/timing_catalog.h"

namespace holdfast::core {
namespace {

// clang-format off
constexpr Bound bounds[] = {
  {"detection_max", "T + I", detection_max,
   "Time to detect a failed node",
   "docs/internals/protocols/membership.md"},
  {"lease", "L", lease,
   "How long resources without disk fencing run after the last confirmed heartbeat",
   "daemon/core/membership/membership.cc"},
  {"takeover_wait", "L × 1.001", takeover_wait,
   "Wait before another node starts resources without disk fencing, allowing for clock drift",
   "daemon/core/membership/membership.cc"},
  {"old_lease_kept", "2 × L", [](const Timing& t) { return old_lease_kept(lease(t)); },
   "How long the old lease applies after the timing is shortened",
   "daemon/core/membership/membership.cc"},
  {"heartbeat_early", "I / 5", heartbeat_early,
   "How early a heartbeat may be sent to share a wakeup",
   "daemon/core/membership/membership.cc"},
  {"echo_age_max", "2 × I", echo_age_max,
   "Maximum age of the last confirmed heartbeat without packet loss",
   "docs/internals/protocols/membership.md"},
  {"grant_pace", "2 × I", [](const Timing& t) { return grant_pace(t, false); },
   "Time between lease renewals to the monitor; halved in a regroup",
   "daemon/core/cluster/lease_enforcement.cc"},
  {"grant_early", "I / 2", grant_early,
   "How early a lease renewal may be sent to share a wakeup",
   "daemon/core/cluster/lease_enforcement.cc"},
  {"starved_after", "T / 2", starved_after,
   "Scheduling delay after which a node distrusts its own timeouts",
   "daemon/core/membership/membership.cc"},
  {"listening_time", "2 × I", listening_time,
   "How long that node reads pending heartbeats before it suspects others",
   "daemon/core/membership/membership.cc"},
  {"regroup_max", "2 × T + 1000", regroup_max,
   "Maximum duration of a regroup with one more node failure and a responsive quorum LUN",
   "daemon/model/properties/timing.h docs/internals/protocols/membership.md"},
  {"poor_connectivity_delay", "500 + I", poor_connectivity_delay,
   "Arbitration delay of a partition without a majority that has lost its links or its gateway, plus arbitration_delay_step without the quorum owner; safety does not depend on it",
   "daemon/core/membership/regroup.cc"},
  {"quick_probes_after", "5 × I / 2", quick_probes_after,
   "Silence of a member after which connectivity is probed continuously",
   "daemon/core/connectivity/connectivity.cc"},
  {"regroup_give_up", "Q", regroup_give_up,
   "A node leaves the cluster if a regroup takes this long",
   "daemon/core/membership/regroup.cc"},
  {"pruned_max", "T + 1000", pruned_max,
   "An excluded node leaves after this time, even without a notification",
   "daemon/core/membership/regroup.cc"},
  {"gate_held_max", "2 × T + 1000 + Q + L", gate_held_max,
   "How long the write gate blocks writes before it fails them",
   "docs/internals/protocols/membership.md"},
  {"quorum_stall_max", "Q", [](const Timing& t) { return t.quorum_stall_max; },
   "A quorum owner that cannot write its disk heartbeat leaves, unless all nodes are members",
   "daemon/core/membership/membership.cc"},
  {"disk_heartbeat_yield_max", "min(1000, Q / 4)", disk_heartbeat_yield_max,
   "How long the disk heartbeats on witnesses wait for the recovery after a regroup",
   "daemon/core/membership/regroup.cc"},
  {"contact_age_max", "3 × I", contact_age_max,
   "Age of the last echo of a member at which idle witnesses get frequent disk heartbeats again",
   "daemon/core/membership/membership.cc daemon/core/membership/regroup.cc"},
  {"gathering_time", "3 × I", gathering_time,
   "Time for nodes to discover each other after an orderly shutdown",
   "daemon/core/membership/forming.cc"},
  {"forming_grace", "1000 + 3 × I", forming_grace,
   "How long a starting node looks for a running cluster",
   "daemon/core/membership/forming.cc"},
  {"forming_wait", "Q + L", forming_wait,
   "Wait before forming, so that a fully isolated cluster has stopped",
   "daemon/core/membership/forming.cc"},
  {"update_timeout", "U", [](const Timing& t) { return t.update_timeout; },
   "Maximum wait for a member to acknowledge an update",
   "daemon/core/cluster/core.cc daemon/core/update/update_manager.h"},
  {"recovery_max", "2 × U", recovery_max,
   "Time until updates resume after a membership change",
   "docs/internals/protocols/updates.md"},
  {"reset_wait", "L × 1.001 + 2.25 × 60000 + 1000", [](const Timing& t) { return reset_wait(t, Duration::seconds(60)); },
   "Wait of a group with AwaitReset after its owner was removed; 60000 stands for the watchdog timeout of that node",
   "daemon/model/fencing/resets.cc docs/internals/protocols/node-fencing.md"},
  {"fence_silence_within", "2 × L × 1.001", fence_silence_within,
   "A fence has failed if the victim still sends heartbeats this long after the confirmed power-off",
   "daemon/core/fencing/power_fencing.cc"},
  {"silence_limit", "max(S, L)", silence_limit,
   "Time until resources stop when holdfastd hangs",
   "daemon/core/cluster/lease_enforcement.cc"},
  {"takeover_decided_max", "3 × T + I + 1000 + 3 × U", takeover_decided_max,
   "Time until the groups of a failed node have new owners, under the conditions of regroup_max",
   "docs/internals/protocols/failover.md"},
  {"takeover_unguarded_from", "I + L × 1.001", takeover_unguarded_from,
   "Time until the lease of a failed node no longer delays a start, plus hold_each per resource",
   "docs/internals/protocols/failover.md"},
  {"takeover_address_max", "max(3 × T + I + 1000 + 3 × U, I + L × 1.001) + 45", takeover_address_max,
   "Time until a virtual IP of a failed node responds again, plus hold_each per resource",
   "docs/internals/protocols/failover.md"},
};

constexpr FixedTime fixed[] = {
  {"lateness_noticed", lateness_noticed, "Smallest scheduling delay that the core examines", "daemon/core/cluster/core.cc"},
  {"regroup_tick", regroup_tick, "Heartbeat interval in a regroup, per four nodes, at most I", "daemon/core/membership/regroup.cc"},
  {"regroup_slow_tick", regroup_slow_tick, "Heartbeat interval while a regroup waits for arbitration, at most I", "daemon/core/membership/regroup.cc"},
  {"joiner_timeout", joiner_timeout, "How long a regroup waits for a joining node", "daemon/core/membership/regroup.cc"},
  {"join_pause", join_pause, "Delay before an excluded node tries to join again", "daemon/core/membership/membership.cc"},
  {"arrival_max", arrival_max, "The scheduler waits for the first update of a node that has joined", "daemon/core/failover/scheduler/group_scheduler.cc"},
  {"arbitration_allowance", arbitration_allowance, "Time allowed for arbitration on a responsive LUN", ""},
  {"nominee_timeout", nominee_timeout, "Time until a nominee without access to the quorum LUN is replaced", "daemon/core/membership/regroup.cc"},
  {"owner_degraded_max", owner_degraded_max, "The quorum moves to a member that reaches the LUN", "daemon/core/membership/membership.cc"},
  {"lun_command_max", lun_command_max, "Timeout for a command to the quorum LUN", "daemon/core/quorum/quorum_manager.h daemon/core/quorum/lun_op.h daemon/core/log/log_manager.cc"},
  {"lun_open_max", lun_open_max, "Timeout for opening a session to the quorum LUN", "daemon/core/quorum/quorum_manager.h"},
  {"disk_heartbeat_interval", disk_heartbeat_interval, "Time between disk heartbeats", "daemon/core/quorum/quorum_manager.h"},
  {"idle_disk_heartbeat_interval", idle_disk_heartbeat_interval, "Time between disk heartbeats on an idle file witness, while all nodes are in contact", "daemon/core/quorum/majority_steps.cc"},
  {"witness_idle_after", witness_idle_after, "Time without a write or a new session until a witness is idle", "daemon/core/quorum/majority.cc"},
  {"arbitration_known_within", arbitration_known_within, "How long a preempted quorum owner waits for the next view", "daemon/core/quorum/quorum_manager.cc"},
  {"watch_interval", watch_interval, "Time between reads of the disk heartbeat by other nodes", "daemon/core/quorum/quorum_manager.h"},
  {"disk_heartbeat_stale_after", disk_heartbeat_stale_after, "Age of the disk heartbeat at which the arbitration delay is skipped", "daemon/core/membership/regroup.cc"},
  {"arbitration_delay_step", arbitration_delay_step, "Arbitration delay that favors the better partition; safety does not depend on it", "daemon/core/membership/regroup.cc"},
  {"arbitration_delay_max", arbitration_delay_max, "Arbitration delay of a minority without the quorum owner", ""},
  {"arbitration_timeout", arbitration_timeout, "Time until arbitration reports the LUN as unreachable and is retried", "daemon/core/membership/regroup.cc"},
  {"arbitration_pause_quick", arbitration_pause_quick, "Delay between the first arbitration rounds", "daemon/core/quorum/arbitration.cc"},
  {"arbitration_pause", arbitration_pause, "Delay between later arbitration rounds", "daemon/core/quorum/arbitration.cc"},
  {"forming_timeout", forming_timeout, "Arbitration timeout when forming", "daemon/core/membership/forming.cc"},
  {"forming_pause", forming_pause, "Delay between attempts to form", "daemon/core/membership/regroup.cc"},
  {"all_witnesses_wait", all_witnesses_wait, "How long a forming node waits for the witnesses beyond a majority", "daemon/core/membership/forming.cc"},
  {"head_fresh_max", head_fresh_max, "Maximum age of the LUN state on which a node forms", "daemon/core/membership/forming.cc"},
  {"redial_max", redial_max, "Maximum delay between connection attempts", "daemon/service/transport/transport.h"},
  {"request_hold_max", request_hold_max, "A change is refused when the quorum does not answer", "daemon/core/update/update_manager.h"},
  {"log_checkpoint_max", log_checkpoint_max, "A quiet cluster takes a checkpoint of its last changes", "daemon/core/log/log_manager.h"},
  {"request_max", request_max, "Time until a change is reported as uncertain", "daemon/core/update/update_manager.h"},
  {"order_valid", order_valid, "An order to go online that was delayed for longer is refused", "daemon/core/failover/executor/executor.cc"},
  {"publish_after", publish_after, "Delay before pending states are published, so that a quick move is one update", "daemon/core/failover/executor/executor_publish.cc"},
  {"report_slack", report_slack, "Extra time for a monitor to report a timeout", "daemon/core/failover/executor/resource_machine.cc"},
  {"terminate_max", terminate_max, "Time until the monitor reports a hung terminate", "daemon/monitor/runtime/resource_end.cc"},
  {"terminate_report_max", terminate_report_max, "Time until holdfastd reports a hung terminate", "daemon/core/failover/executor/resource_machine.cc"},
  {"deadlock_slack", deadlock_slack, "Time after DeadlockTimeout until a hung monitor is cleaned up", "daemon/core/failover/executor/resource_machine.cc"},
  {"terminate_again_after", terminate_again_after, "Delay before a failed terminate is retried", "daemon/core/failover/executor/resource_machine.cc"},
  {"probe_interval", probe_interval, "Time between probes of gateways and ProbeHosts", "daemon/service/host/connectivity_prober.cc"},
  {"probe_timeout", probe_timeout, "Wait for the answer to a probe; a later answer counts for the next probe", "daemon/service/host/connectivity_prober.cc"},
  {"connectivity_failed_after", connectivity_failed_after, "How long a connectivity check must fail before groups move", "daemon/core/connectivity/damped_check.cc"},
  {"connectivity_recovery_min", connectivity_recovery_min, "How long a failed connectivity check must pass again", "daemon/core/connectivity/damped_check.cc"},
  {"connectivity_recovery_max", connectivity_recovery_max, "Limit of that time, which doubles while the check flaps", "daemon/core/connectivity/damped_check.cc"},
  {"connectivity_flap_memory", connectivity_flap_memory, "A connectivity check flaps if it fails within this time after a recovery", "daemon/core/connectivity/damped_check.cc"},
  {"connectivity_retry_after", connectivity_retry_after, "Delay before a group tries a better connected node again after it has returned from there", "daemon/core/failover/scheduler/failure_rules.cc"},
  {"failback_settled_after", failback_settled_after, "How long a returned node must stay up before a failback", "daemon/core/failover/placement/admission.cc"},
  {"failback_recheck_after", failback_recheck_after, "Delay before an unhealthy failback target is checked again", "daemon/core/failover/placement/admission.cc"},
  {"proven_after", proven_after, "A new, restarted or moved resource must be online for this time before the ordinary failure policy applies", "daemon/core/failover/executor/executor_supervision.cc"},
  {"start_confirmed_after", start_confirmed_after, "A command that starts resources succeeds only if they stay online for this time", "daemon/core/cluster/api_waits.cc"},
  {"first_retry_after", first_retry_after, "First pause before a failed group is retried, if RetryPeriodOnFailure is unset", "daemon/model/state/retries.cc"},
  {"outage_ends_after", outage_ends_after, "A group that has failed must run for this time before its retries start from the beginning", "daemon/core/failover/executor/executor_supervision.cc"},
  {"departures_period", departures_period, "Period in which QuarantineThreshold counts unexpected departures", "daemon/core/failover/scheduler/node_records.cc"},
  {"leave_max", leave_max, "How long a leaving node waits for its resources to stop", "daemon/core/cluster/core.cc"},
  {"stop_notice_max", stop_notice_max, "A stopping node waits until the others know that it stops", "daemon/core/cluster/core.cc"},
  {"orderly_stop_max", orderly_stop_max, "An orderly stop becomes a forced one", "daemon/core/cluster/core.h"},
  {"maintenance_min", maintenance_min, "Shortest node maintenance", "daemon/core/commands/plan_maintenance.cc"},
  {"maintenance_max", maintenance_max, "Longest node maintenance", "daemon/core/commands/plan_maintenance.cc"},
  {"restart_allowance", restart_allowance, "Minimum remaining maintenance time for a restart that keeps groups running", "daemon/core/cluster/core.cc"},
  {"stop_join_max", stop_join_max, "A stopping node waits until it has joined and can end its maintenance", "daemon/core/cluster/core.cc"},
  {"reset_allowance", reset_allowance, "Part of reset_wait for the reset itself", "daemon/model/properties/bounds.h"},
  {"fence_member_after", fence_member_after, "How long a stop must keep failing before its node is fenced", "daemon/core/fencing/power_fencing.cc"},
  {"fence_test_interval", fence_test_interval, "Pause between two tests of a fence device that reports \"on\"", "daemon/core/fencing/fence_trust.cc"},
  {"fence_test_retry_after", fence_test_retry_after, "Pause after a test that reports \"off\"", "daemon/core/fencing/fence_trust.cc"},
  {"fence_test_pause_max", fence_test_pause_max, "Longest pause after failed tests; the pause starts at fence_test_interval and quadruples", "daemon/core/fencing/fence_trust.cc"},
  {"fence_retry_after", fence_retry_after, "Pause between the three attempts of a fence", "daemon/core/fencing/power_fencing.cc"},
  {"handover_max", handover_max, "Time for a running monitor to hand over to a restarted holdfastd", "daemon/service/monitors/adoption.cc"},
  {"hello_max", hello_max, "Time until a monitor without a connection from holdfastd exits", "daemon/monitor/main_loop.cc"},
  {"monitor_answer_max", monitor_answer_max, "A monitor whose main loop does not answer is killed", "daemon/service/monitors/pool/monitor_link.cc"},
  {"ending_lost.stage", ending_lost.stage, "After losing holdfastd: time for each resource before the next stop begins", "daemon/monitor/runtime/monitor.cc"},
  {"ending_lost.ladder", ending_lost.ladder, "Time until all stops have begun", "daemon/monitor/runtime/monitor.cc"},
  {"ending_lost.end", ending_lost.end, "Time until the monitor exits", "daemon/monitor/runtime/monitor.cc"},
  {"ending_orderly.stage", ending_orderly.stage, "In an orderly shutdown: time for each resource before the next stop begins", "daemon/monitor/runtime/monitor.cc"},
  {"ending_orderly.ladder", ending_orderly.ladder, "Time until all stops have begun", "daemon/monitor/runtime/monitor.cc"},
  {"ending_orderly.end", ending_orderly.end, "Time until the monitor exits", "daemon/monitor/runtime/monitor.cc"},
  {"sweep_wait_max", sweep_wait_max, "How long the cleanup waits for an exiting monitor", "daemon/monitor/sweep_folders.cc"},
  {"hold_each", hold_each, "Added to takeover_wait for each resource of the removed node", "daemon/core/failover/executor/executor_guard.cc"},
  {"address_lifetime_default", address_lifetime_default, "Time until the kernel removes a virtual IP that is not refreshed (ValidLifetime)", "daemon/resources/ip-address/type.inc daemon/resources/ip-address/settings.cc"},
  {"address_lifetime_slack", address_lifetime_slack, "Maximum delay of that removal", ""},
  {"address_refresh_max", address_refresh_max, "Time between two refreshes, a quarter of a shorter lifetime (RefreshInterval)", ""},
  {"address_probe_time", address_probe_time, "Duplicate detection (ProbeCount × ProbeInterval)", "docs/reference/resource-types.md"},
  {"address_conflict_wait", address_conflict_wait, "Maximum wait for another host to release an address (AwaitConflict)", "daemon/resources/ip-address/type.inc daemon/resources/ip-address/settings.cc"},
};

// In the order of a failure: detection, lease, regroup, quorum, forming, monitor, takeover.
constexpr Relation relations[] = {
  {"detection_max ≥ 4 × I", "two heartbeats in a row may be lost without a failover",
   [](const Timing& t) { return detection_max(t) >= t.heartbeat_interval * 4; }},
  {"starved_after + I < T", "a smaller scheduling delay does not make other nodes appear failed",
   [](const Timing& t) { return starved_after(t) + t.heartbeat_interval < t.heartbeat_timeout; }},
  {"lateness_noticed ≤ starved_after", "a starved core is noticed",
   [](const Timing& t) { return lateness_noticed <= starved_after(t); }},
  {"I + heartbeat_early < listening_time < T", "a delayed node hears all running nodes, and still detects failures",
   [](const Timing& t) {
     return t.heartbeat_interval + heartbeat_early(t) < listening_time(t) && listening_time(t) < t.heartbeat_timeout;
   }},
  {"L ≥ T + I", "a surviving node still has its lease when it detects a failure",
   [](const Timing& t) { return lease(t) >= t.heartbeat_timeout + t.heartbeat_interval; }},
  {"L ≥ echo_age_max + grant_pace", "when nothing is lost the monitor gets each lease before the one before it lapses",
   [](const Timing& t) { return lease(t) >= echo_age_max(t) + grant_pace(t, false); }},
  {"takeover_wait ≥ L × 1.001", "I3: the wait covers the lease by the slowest clock; nothing is lost by rounding",
   [](const Timing& t) {
     return takeover_wait(t).ns * 1'000'000 >= lease(t).ns * (1'000'000 + clock_drift_ppm);
   }},
  {"old_lease_kept ≥ takeover_wait", "I3: a lease of the old timing that was given at the last moment is waited for",
   [](const Timing& t) { return old_lease_kept(lease(t)) >= takeover_wait(t); }},
  {"grant_early < grant_pace, in a regroup too", "lease renewals are paced",
   [](const Timing& t) { return grant_early(t) < grant_pace(t, true) && grant_pace(t, true) <= grant_pace(t, false); }},
  {"S ≥ 3 × grant_pace", "two late lease renewals do not stop resources",
   [](const Timing& t) { return t.monitor_silence >= grant_pace(t, false) * 3; }},
  {"regroup_max ≤ regroup_give_up", "a regroup in which one more node dies ends before it is given up",
   [](const Timing& t) { return regroup_max(t) <= regroup_give_up(t); }},
  {"arbitration_delay_max < poor_connectivity_delay", "a healthy partition arbitrates before a poorly connected partition",
   [](const Timing& t) { return arbitration_delay_max < poor_connectivity_delay(t); }},
  {"T + poor_connectivity_delay + arbitration_delay_step < regroup_max", "the delay leaves time for arbitration after one more failure",
   [](const Timing& t) { return t.heartbeat_timeout + poor_connectivity_delay(t) + arbitration_delay_step < regroup_max(t); }},
  {"pruned_max ≤ regroup_max", "excluded nodes leave before the remaining nodes time out",
   [](const Timing& t) { return pruned_max(t) <= regroup_max(t); }},
  {"Q ≥ 10 × disk_heartbeat_interval", "a busy controller is not taken for a lost quorum",
   [](const Timing& t) { return t.quorum_stall_max >= disk_heartbeat_interval * 10; }},
  {"contact_age_max + disk_heartbeat_interval < Q", "the disk heartbeats on idle witnesses resume before the owner must leave",
   [](const Timing& t) { return contact_age_max(t) + disk_heartbeat_interval < t.quorum_stall_max; }},
  {"gate_held_max > regroup_max + Q", "a held gate outlasts whatever could open it again",
   [](const Timing& t) { return gate_held_max(t) > regroup_max(t) + t.quorum_stall_max; }},
  {"forming_grace ≥ redial_max + 3 × I", "a node that starts has heard every living member before it considers to form",
   [](const Timing& t) { return forming_grace(t) >= redial_max + t.heartbeat_interval * 3; }},
  {"forming_wait ≥ Q + L", "an isolated cluster stops after Q, and its resources stop within a lease",
   [](const Timing& t) { return forming_wait(t) >= t.quorum_stall_max + lease(t); }},
  {"forming_wait ≥ 4 × watch_interval", "a waiting node reads the disk heartbeat often enough to see it change",
   [](const Timing& t) { return forming_wait(t) >= watch_interval * 4; }},
  {"takeover_decided_max > detection_max + regroup_max", "the takeover time includes the recovery of updates",
   [](const Timing& t) { return takeover_decided_max(t) > detection_max(t) + regroup_max(t); }},
  {"takeover_unguarded_from > detection_max", "resources without disk fencing never start before the failure is detected",
   [](const Timing& t) { return takeover_unguarded_from(t) > detection_max(t); }},
  {"takeover_address_max > takeover_wait", "the promise of a takeover includes the wait for the lease",
   [](const Timing& t) { return takeover_address_max(t) > takeover_wait(t); }},
};

constexpr Relation between_fixed[] = {
  {"arbitration_delay_max + 10 × regroup_tick + regroup_slow_tick < arbitration_allowance", "the delays leave time for arbitration",
   [](const Timing&) { return arbitration_delay_max + regroup_tick * 10 + regroup_slow_tick < arbitration_allowance; }},
  {"disk_heartbeat_stale_after > disk_heartbeat_interval", "a current disk heartbeat does not appear stale",
   [](const Timing&) { return disk_heartbeat_stale_after > disk_heartbeat_interval; }},
  {"watch_interval > disk_heartbeat_interval", "two reads show a change of the disk heartbeat",
   [](const Timing&) { return watch_interval > disk_heartbeat_interval; }},
  {"witness_idle_after > 2 × watch_interval", "other nodes read two disk heartbeats after each change, and so notice a rollback",
   [](const Timing&) { return witness_idle_after > watch_interval * 2; }},
  {"head_fresh_max ≥ 2 × watch_interval", "one failed read does not make the LUN state outdated",
   [](const Timing&) { return head_fresh_max >= watch_interval * 2; }},
  {"arbitration_timeout ≥ lun_command_max", "arbitration waits for at least one command",
   [](const Timing&) { return arbitration_timeout >= lun_command_max; }},
  {"forming_timeout ≥ lun_open_max + lun_command_max", "forming also waits for a session to open",
   [](const Timing&) { return forming_timeout >= lun_open_max + lun_command_max; }},
  {"connectivity_failed_after > 2 × (probe_interval + probe_timeout)", "every node notices a common fault before the first node reports it",
   [](const Timing&) { return connectivity_failed_after > (probe_interval + probe_timeout) * 2; }},
  {"request_hold_max < request_max", "the caller hears the reason before it stops waiting",
   [](const Timing&) { return request_hold_max < request_max; }},
  {"terminate_max < terminate_report_max", "the monitor reports first, because it knows the cause",
   [](const Timing&) { return terminate_max < terminate_report_max; }},
  {"leave_max < orderly_stop_max", "an orderly stop is given more than a forced one",
   [](const Timing&) { return leave_max < orderly_stop_max; }},
  {"stage < ladder < end of each ending", "all stops begin before the monitor exits",
   [](const Timing&) {
     return ending_lost.stage < ending_lost.ladder && ending_lost.ladder < ending_lost.end &&
            ending_orderly.stage < ending_orderly.ladder && ending_orderly.ladder < ending_orderly.end;
   }},
  {"ending_lost.end < sweep_wait_max", "an orphaned monitor exits before the cleanup",
   [](const Timing&) { return ending_lost.end < sweep_wait_max; }},
  {"2 × address_refresh_max ≤ address_lifetime_default", "one late refresh does not cost the address",
   [](const Timing&) {
     return address_refresh_max * 2 <= address_lifetime_default &&
            address_refresh(address_lifetime_default) <= address_refresh_max;
   }},
  {"address_conflict_wait ≥ address_lifetime_default + address_lifetime_slack",
   "a node whose service and monitor both hang loses the address before another one takes it",
   [](const Timing&) { return address_conflict_wait >= address_lifetime_default + address_lifetime_slack; }},
};

constexpr Relation cautions[] = {
  {"starved_after + 2 × I ≤ T",
   "a core that is late by a little less than half the timeout may find a living node silent; the regroup finds it again",
   [](const Timing& t) { return starved_after(t) + t.heartbeat_interval * 2 <= t.heartbeat_timeout; }},
  {"M ≥ I + arbitration_delay_step + 3 × regroup_tick",
   "the failure of one node may briefly suspend virtual IPs and programs on the other nodes, and restart agents that cannot be frozen",
   has_margin_for_regroup},
  {"L ≥ echo_age_max + I + grant_pace",
   "one lost or late heartbeat may briefly suspend virtual IPs and programs, and restart agents that cannot be frozen",
   [](const Timing& t) { return lease(t) >= echo_age_max(t) + t.heartbeat_interval + grant_pace(t, false); }},
  {"Q ≥ disk_heartbeat_interval + lun_command_max + owner_degraded_max + regroup_max",
   "an owner that loses the LUN leaves before the quorum has moved to a member that reaches it",
   [](const Timing& t) {
     return t.quorum_stall_max >= disk_heartbeat_interval + lun_command_max + owner_degraded_max + regroup_max(t);
   }},
  {"request_max ≥ U + regroup_max", "a caller hears \"uncertain\" before the member that holds up its change is removed",
   [](const Timing& t) { return request_max >= t.update_timeout + regroup_max(t); }},
};
// clang-format on

constexpr bool all_hold(std::span<const Relation> list, const Timing& t) {
  for (const auto& relation : list)
    if (!relation.holds(t)) return false;
  return true;
}
constexpr bool all_hold_at_corners() {
  bool hold = true;
  each_legal_corner([&](const Timing& t) { hold = hold && all_hold(relations, t); });
  return hold;
}

static_assert(is_legal(Timing{}), "the defaults are legal");
static_assert(is_legal(timing_least), "and so are all the smallest values together");
static_assert(all_hold(between_fixed, Timing{}));
static_assert(all_hold(relations, Timing{}));
static_assert(all_hold(cautions, Timing{}));
#ifndef __SANITIZE_ADDRESS__  // with UBSan, GCC does not treat a comparison with null as constant
static_assert(all_hold_at_corners());
#endif

}  // namespace

std::span<const Bound> timing_bounds() {
  return bounds;
}
std::span<const FixedTime> fixed_times() {
  return fixed;
}
std::span<const Relation> timing_relations() {
  return relations;
}
std::span<const Relation> fixed_relations() {
  return between_fixed;
}
std::span<const Relation> timing_cautions() {
  return cautions;
}

}  // namespace holdfast::core
