// Stable codes, which programs evaluate instead of messages. They appear in JSON, so a code never changes.
#pragma once
#include <set>
#include <string>
#include <string_view>
#include "proto/api.pb.h"

namespace holdfast::core {

namespace warning {
inline constexpr const char* address_order = "address-order";
inline constexpr const char* alert_delivery_failed = "alert-delivery-failed";
inline constexpr const char* backup_failed = "backup-failed";
inline constexpr const char* backup_old = "backup-old";
inline constexpr const char* ca_key_lost = "ca-key-lost";
inline constexpr const char* ca_replacement = "ca-replacement";
inline constexpr const char* change_unconfirmed = "change-unconfirmed";
inline constexpr const char* changes_pending = "changes-pending";
inline constexpr const char* cluster_maintenance = "cluster-maintenance";
inline constexpr const char* cluster_shutdown = "cluster-shutdown";
inline constexpr const char* connectivity_lost = "connectivity-lost";
inline constexpr const char* disk_full = "disk-full";
inline constexpr const char* disk_space_low = "disk-space-low";
inline constexpr const char* disk_unclear = "disk-unclear";
inline constexpr const char* failback_window_incomplete = "failback-window-incomplete";
inline constexpr const char* fence_device = "fence-device";
inline constexpr const char* fence_failed = "fence-failed";
inline constexpr const char* fence_pending = "fence-pending";
inline constexpr const char* files_unsaved = "files-unsaved";
inline constexpr const char* group_failed = "group-failed";
inline constexpr const char* group_misplaced = "group-misplaced";
inline constexpr const char* group_offline = "group-offline";
inline constexpr const char* group_partly_online = "group-partly-online";
inline constexpr const char* group_under_repair = "group-under-repair";
inline constexpr const char* groups_not_apart = "groups-not-apart";
inline constexpr const char* kernel_module_missing = "kernel-module-missing";
inline constexpr const char* login_failed = "login-failed";
inline constexpr const char* new_resource_failed = "new-resource-failed";
inline constexpr const char* node_away = "node-away";
inline constexpr const char* node_down = "node-down";
inline constexpr const char* node_draining = "node-draining";
inline constexpr const char* node_fenced = "node-fenced";
inline constexpr const char* node_ids_low = "node-ids-low";
inline constexpr const char* node_leaving = "node-leaving";
inline constexpr const char* node_maintenance = "node-maintenance";
inline constexpr const char* node_not_joined = "node-not-joined";
inline constexpr const char* node_not_ready = "node-not-ready";
inline constexpr const char* node_quarantined = "node-quarantined";
inline constexpr const char* node_stopped = "node-stopped";
inline constexpr const char* property_ignored = "property-ignored";
inline constexpr const char* quorum_degraded = "quorum-degraded";
inline constexpr const char* quorum_paths_failed = "quorum-paths-failed";
inline constexpr const char* quorum_reset_missing = "quorum-reset-missing";
inline constexpr const char* quorum_unreachable = "quorum-unreachable";
inline constexpr const char* replica_diverged = "replica-diverged";
inline constexpr const char* resource_failed = "resource-failed";
inline constexpr const char* resource_held = "resource-held";
inline constexpr const char* resource_notice = "resource-notice";
inline constexpr const char* single_node = "single-node";
inline constexpr const char* start_would_fail = "start-would-fail";
inline constexpr const char* states_unknown = "states-unknown";
inline constexpr const char* stop_failed = "stop-failed";
inline constexpr const char* timing_invalid = "timing-invalid";
inline constexpr const char* undo_failed = "undo-failed";
inline constexpr const char* unsafe_setting = "unsafe-setting";
inline constexpr const char* watchdog_missing = "watchdog-missing";
inline constexpr const char* watchdog_needed = "watchdog-needed";
inline constexpr const char* watchdog_stays_armed = "watchdog-stays-armed";
inline constexpr const char* witness_failed = "witness-failed";
inline constexpr const char* witness_lost = "witness-lost";
inline constexpr const char* witness_slow = "witness-slow";
inline constexpr const char* witnesses_shared = "witnesses-shared";
inline constexpr const char* unknown = "unknown";  // reported by a release before 0.3
}  // namespace warning

struct WarningSubject {
  std::string node, group, resource;
};
// `next` is an imperative, which is appended to the text as a sentence.
api::Warning make_warning(const char* code, const WarningSubject& subject, std::string text,
                          std::string next = {});
void warn(api::Status* status, const char* code, const WarningSubject& subject, std::string text,
          std::string next = {});

// Why a group has its present owner. The values are also labels of the failover metrics.
namespace owner_cause {
inline constexpr const char* node = "node";                  // the previous owner left the cluster
inline constexpr const char* resource = "resource";          // a resource failed on the previous owner
inline constexpr const char* connectivity = "connectivity";  // the previous owner was poorly connected
inline constexpr const char* planned = "planned";
}  // namespace owner_cause

// The mechanisms that stop an isolated node. The set is empty for a node that has never joined.
using Protection = std::set<std::string>;
namespace protection {
inline constexpr const char* reservations = "reservations";
inline constexpr const char* write_gate = "write-gate";
inline constexpr const char* module_outdated = "module-outdated";
inline constexpr const char* module_lost = "module-lost";  // an earlier holdfastd had the write gate
inline constexpr const char* watchdog = "watchdog";
inline constexpr const char* watchdog_missing = "watchdog-missing";
inline constexpr const char* watchdog_stays_armed = "watchdog-stays-armed";
}  // namespace protection

}  // namespace holdfast::core
