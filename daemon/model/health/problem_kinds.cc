#include "model/health/problem_kinds.h"

#include <fmt/core.h>

#include <array>
#include <span>

#include "model/codes/codes.h"

namespace holdfast::core {
namespace {

// The next step is empty where the text of the warning contains it.
constexpr auto warning_kinds = std::to_array<ProblemKind>({
    {warning::address_order, Severity::warning,
     "No virtual IP depends on an export, so clients can get errors during a move."},
    {warning::alert_delivery_failed, Severity::warning, "Alerts do not reach a recipient."},
    {warning::backup_failed, Severity::warning, "The last scheduled backup of a node failed."},
    {warning::backup_old, Severity::warning, "No node has made a backup for a week."},
    {warning::ca_key_lost, Severity::warning, "No node has the CA key."},
    {warning::ca_replacement, Severity::warning, "The CA is being replaced."},
    {warning::change_unconfirmed, Severity::warning, "A change will be undone unless you confirm it.", ""},
    {warning::changes_pending, Severity::warning, "A resource runs with old properties until it restarts."},
    {warning::cluster_maintenance, Severity::warning, "The cluster is in maintenance."},
    {warning::cluster_shutdown, Severity::warning, "All nodes are stopping.",
     "Afterwards, start each node with: systemctl start holdfastd"},
    {warning::connectivity_lost, Severity::warning,
     "A gateway, probe host or health program fails on a node."},
    {warning::disk_full, Severity::warning, "A file system is full."},
    {warning::disk_space_low, Severity::warning,
     "A file system has less free space or fewer free inodes than FreeSpaceWarning."},
    {warning::disk_unclear, Severity::warning, "A disk resource names no identity that all nodes share.", ""},
    {warning::failback_window_incomplete, Severity::warning, "A failback window has only one end.", ""},
    {warning::fence_device, Severity::warning, "A fence device is misconfigured, or has failed its test."},
    {warning::fence_failed, Severity::critical, "A node could not be powered off, so its groups wait.", ""},
    {warning::fence_pending, Severity::warning, "A node is being powered off.",
     "Follow the progress with: holdfast watch"},
    {warning::files_unsaved, Severity::warning, "Changes to checkpointed files cannot be stored.",
     "Show the stored versions with: holdfast checkpoint list"},
    {warning::group_failed, Severity::warning, "A group has failed."},
    {warning::group_misplaced, Severity::warning, "A group runs on a node that is not a possible owner."},
    {warning::group_offline, Severity::warning, "A group should be online, but is offline."},
    {warning::group_partly_online, Severity::warning, "Some resources of a group are not online.",
     "Show them with: holdfast resource list"},
    {warning::group_under_repair, Severity::warning, "A group runs only the resources for a repair."},
    {warning::groups_not_apart, Severity::warning, "Groups that should run apart share a node."},
    {warning::kernel_module_missing, Severity::warning,
     "A node has lost the kernel module, or only some nodes have it."},
    {warning::login_failed, Severity::warning, "A node cannot log in to an array."},
    {warning::new_resource_failed, Severity::warning,
     "A new resource has failed, and its group runs without it."},
    {warning::node_away, Severity::warning, "A node in maintenance is down, and its groups do not fail over.",
     ""},
    {warning::node_down, Severity::warning, "A node has failed, or cannot be reached.",
     "Check its power and networks. Show the timeline with: holdfast postmortem"},
    {warning::node_draining, Severity::warning, "The groups of a node are moving away.",
     "Follow the progress with: holdfast watch"},
    {warning::node_fenced, Severity::warning, "A fence agent has powered a node off."},
    {warning::node_ids_low, Severity::warning, "Fewer than 8 node ids are left."},
    {warning::node_leaving, Severity::warning, "A node is stopping.",
     "Follow the progress with: holdfast watch"},
    {warning::node_maintenance, Severity::warning, "A node is in maintenance."},
    {warning::node_not_joined, Severity::warning, "A node was added, but has never joined."},
    {warning::node_not_ready, Severity::warning,
     "A node has a readiness problem, such as a missing disk or program.",
     "Correct that, then check it with: holdfast cluster check"},
    {warning::node_quarantined, Severity::warning,
     "A node has failed too often, and gets groups only as a last resort."},
    {warning::node_stopped, Severity::warning, "A node was stopped in order."},
    {warning::property_ignored, Severity::warning,
     "A resource monitor of an earlier release ignores a property."},
    {warning::quorum_degraded, Severity::critical,
     "The quorum does not answer, so changes and failovers wait."},
    {warning::quorum_paths_failed, Severity::warning,
     "A node has at most one working path to the quorum LUN."},
    {warning::quorum_reset_missing, Severity::warning,
     "The LUN reset of a node does not reach the quorum LUN, so a late write can damage the quorum."},
    {warning::quorum_unreachable, Severity::warning, "A member cannot reach the quorum."},
    {warning::replica_diverged, Severity::critical,
     "A node has updates that the cluster lacks, and cannot join."},
    {warning::resource_failed, Severity::warning, "A resource has failed."},
    {warning::resource_held, Severity::warning,
     "A restore, a rebuild or an undo keeps a resource from starting."},
    {warning::resource_notice, Severity::warning,
     "A running resource reports a problem, such as a lost path."},
    {warning::single_node, Severity::warning, "Only one node is up."},
    {warning::start_would_fail, Severity::warning, "A running resource may not start again.",
     "Correct that, then check it with: holdfast group drill"},
    {warning::states_unknown, Severity::critical, "A node sends no reports while the quorum does not answer.",
     ""},
    {warning::stop_failed, Severity::critical, "A resource failed to stop, and may still run.", ""},
    {warning::timing_invalid, Severity::warning, "The timing properties contradict each other.",
     "Show them with: holdfast cluster show"},
    {warning::undo_failed, Severity::warning, "An unconfirmed change cannot be undone.", ""},
    {warning::unsafe_setting, Severity::warning, "A setting that an earlier release accepted is unsafe.",
     "Review the settings with: holdfast cluster export"},
    {warning::watchdog_missing, Severity::warning,
     "The configured watchdog device does not exist, or may never reset the node."},
    {warning::watchdog_needed, Severity::warning, "A resource needs a watchdog that a node lacks."},
    {warning::watchdog_stays_armed, Severity::warning, "Stopping holdfastd would reset the machine."},
    {warning::witness_failed, Severity::warning, "A witness does not answer, or is behind."},
    {warning::witness_lost, Severity::warning,
     "A witness has lost its data, or has updates that the cluster lacks."},
    {warning::witness_slow, Severity::warning,
     "A witness is so slow that a failover would suspend healthy services."},
    {warning::witnesses_shared, Severity::warning,
     "One failure would remove several witnesses, or the only witness and a node."},
    {warning::unknown, Severity::warning, "The warning comes from a release before 0.3.0.", ""},
});

constexpr auto finding_kinds = std::to_array<ProblemKind>({
    {finding::alert_test_failed, Severity::warning, "The last test alert did not reach a recipient."},
    {finding::alert_untested, Severity::note, "A recipient has never got a test alert."},
    {finding::being_checked, Severity::note,
     "A service is not protected until the checks of a standby finish.",
     "Run the checks now with: holdfast group drill"},
    {finding::failover_untested, Severity::note,
     "A service has never moved, or has failed on its previous node."},
    {finding::fencing_test_failed, Severity::warning, "The last fencing test failed."},
    {finding::fencing_untested, Severity::note,
     "The cluster has disks, but no recorded fencing test of all nodes."},
    {finding::lease_wait, Severity::note,
     "A service starts when the leases of its earlier owners have expired.",
     "Follow the progress with: holdfast watch"},
    {finding::network_down, Severity::warning, "A network carries no heartbeats from a member.",
     "Check its cables and switches, then run: holdfast cluster check"},
    {finding::never_started, Severity::note,
     "A database has never run in its group, so its data may not be on the disk."},
    {finding::no_alert_recipient, Severity::note, "No recipient gets alerts."},
    {finding::no_standby, Severity::warning, "No other node could take a service."},
    {finding::not_member, Severity::critical, "The answering node is outside the cluster.",
     "If this lasts, run on another node: holdfast cluster check"},
    {finding::old_monitor, Severity::note, "A node still runs a resource monitor of an earlier release."},
    {finding::patch_unfinished, Severity::note, "A run of `cluster patch` is in progress, or has stopped."},
    {finding::resource_note, Severity::note,
     "A service runs a replaced program or is hard to track, a standby has another minor version or no LUN "
     "reset, or a check "
     "cannot run.",
     ""},
    {finding::service_blocked, Severity::critical, "A resource is suspended, or its disk does not answer."},
    {finding::service_failing, Severity::warning, "A service has been down, and has not run for 10 s since."},
    {finding::start_pending, Severity::note, "A group has just got a new owner, which has not reported yet.",
     "Follow the progress with: holdfast watch"},
});

std::string kinds_table(std::span<const ProblemKind> kinds) {
  std::string out = "| code | severity | meaning |\n|---|---|---|\n";
  for (const ProblemKind& kind : kinds)
    out += fmt::format("| `{}` | {} | {} |\n", kind.code, code_of(kind.severity), kind.meaning);
  return out;
}

}  // namespace

const char* code_of(Severity severity) {
  return std::array{"critical", "warning", "note", "ok"}.at(static_cast<size_t>(severity));
}

const ProblemKind& problem_kind(std::string_view code) {
  for (const ProblemKind& kind : warning_kinds)
    if (kind.code == code) return kind;
  for (const ProblemKind& kind : finding_kinds)
    if (kind.code == code) return kind;
  return warning_kinds.back();
}

std::string warnings_markdown() {
  return "# Warning codes\n\n"
         "This page lists the codes of the [problems](../concepts/health.md) in `holdfast status --json`. A "
         "code never changes its meaning.\n"
         "A problem that keeps a service down is always critical. The page is generated by "
         "`holdfast-properties-doc warnings`.\n\n"
         "## Warnings\n"
         "These codes also appear in `warning_details`, and can cause [alerts](../guides/alerts.md), which "
         "have their own levels.\n\n" +
         kinds_table(warning_kinds) +
         "\n## Findings\n"
         "These codes appear only in `health.problems`. Except for `network-down`, they cause an alert only "
         "if they keep a service down.\n\n" +
         kinds_table(finding_kinds);
}

}  // namespace holdfast::core
