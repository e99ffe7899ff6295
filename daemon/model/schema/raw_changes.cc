#include "model/schema/raw_changes.h"

#include <algorithm>
#include <set>

#include "base/disk_identity.h"
#include "model/quorum/witnesses.h"
#include "model/relations/parallel.h"
#include "model/schema/claims.h"
#include "model/schema/objects.h"
#include "model/state/disks.h"
#include "model/state/node_maintenance.h"
#include "model/state/supervised.h"

namespace holdfast::core {
namespace {

bool is_one_of(std::string_view name, Names names) {
  return is_in(name, names);
}

bool is_cluster_state(std::string_view name) {
  using namespace cluster;
  return is_one_of(
      name, {Id, FunctionalLevel, NextNode, Structure, GenerationFloor, InstanceUpdates, Shutdown,
             QuorumMoveTo, QuorumMoveResult, QuorumReplaceBy, QuorumReplaceProblem, QuorumDevice, Witnesses,
             FailedWitnesses, LostWitnesses, WantedWitnesses, BrokenWitnessPaths});
}

// The commands `backup create` and `cluster authority` write the node values that are not listed here.
bool is_node_state(std::string_view name) {
  using namespace node;
  return is_one_of(name, {Joins,
                          JoinedAs,
                          ReturnedJoins,
                          Stopping,
                          Draining,
                          Departures,
                          DeparturesSince,
                          DepartedJoins,
                          QuarantinedUntil,
                          MaintenanceAsked,
                          MaintenanceSeconds,
                          MaintenanceUntil,
                          MaintenanceChanges,
                          Protection,
                          ProtectionCodes,
                          OldMonitor,
                          OldMonitorLevel,
                          FollowsAddresses,
                          Unreachable,
                          ReadinessProblems,
                          ReadinessNotes,
                          CheckedGroups,
                          CheckedJoins,
                          ConnectivityProblems,
                          ConnectivityConfirmed,
                          ConnectivityJoins,
                          Gateways,
                          WatchdogTimeout,
                          FenceState,
                          FenceProblem,
                          FenceJoins,
                          FencedAsMember,
                          FenceTrustedFor,
                          FenceTestProblem,
                          FenceDisproved,
                          ResetJoins,
                          Fingerprint,
                          FormerFingerprints,
                          Certificate,
                          CertificateRequest,
                          EnrollmentHash,
                          EnrollmentExpires,
                          EnrollmentRepeat});
}

bool is_group_state(std::string_view name) {
  using namespace group;
  return is_one_of(
      name, {Owner,          Generation,           PreviousOwner,     MoveTo,           MoveReason,
             OwnerCause,     OwnerCauseGeneration, ReturnTo,          ReturnGeneration, MoveFailedOn,
             MoveFailure,    MoveFailedAt,         TriedOn,           RetriedOn,        RetryAwaits,
             Retries,        FailedResources,      FailedResourcesOf, FailedEarlier,    ReportRequested,
             HasRun,         ForcedGeneration,     FailedBeforeMove,  Repair,           RepairOf,
             MoveQuestion,   ReleasedGeneration,   SettledGeneration, StuckGeneration,  ResetGeneration,
             ResetTimeout,   ResetPromises,        FailoverRequested, FailbackTo,       FailbackNodes,
             ColdStartSince, ColdStartGeneration,  FailbackCount,     FailbackSince,    Failed,
             FailedSince,    FailoverCount,        FailoverSince,     ActiveGeneration, FailedOn,
             FailedOnSince,  NodeFailures,         InstanceOf,        Retired,          Reason});
}

bool is_resource_state(std::string_view name) {
  using namespace resource;
  return is_one_of(name, {State,
                          StateGeneration,
                          EndedGeneration,
                          KeyOffset,
                          Restarts,
                          FailRequest,
                          OnlineMs,
                          Message,
                          Published,
                          FormerClaims,
                          CaptureGeneration,
                          CapturePaths,
                          CaptureProblem,
                          CaptureProblemPath,
                          Unproven,
                          RestartRequest,
                          RestartGeneration,
                          RestartDone,
                          PendingChanges,
                          Chosen,
                          SurvivorRequest,
                          SurvivorRequestedAt});
}

bool needs_command_for_instances(const Tree& before, const Tree& after, const tree::Change& change) {
  if (!before.exists(change.key()) ||
      !is_one_of(change.name(), {group::Parallel, group::PersistentState, group::Maintenance}))
    return false;
  const std::string owning_key = parent_path(change.key()) == "resources"
                                     ? group_path(before.get(change.key(), resource::Group))
                                     : change.key();
  return parent_path(owning_key) == "groups" &&
         (before.get(owning_key, group::Parallel) || after.get(owning_key, group::Parallel));
}

Status check_raw_change(const Tree& before, const Tree& after, const tree::Change& change) {
  const bool whole_key =
      change.kind() == tree::Change::CREATE_KEY || change.kind() == tree::Change::DELETE_KEY;
  if (change.kind() == tree::Change::CREATE_KEY && before.exists(change.key())) return {};
  if (is_runtime_state(change.key(), whole_key ? "" : change.name()) ||
      (!before.exists(change.key()) && is_runtime_state(change.key(), "")))
    return fail(ErrorCode::permission,
                fmt::format("Cannot change {}'{}': only the cluster writes its runtime state",
                            whole_key ? "" : change.name() + " of ", change.key()),
                0, "Use the command for the object, such as 'holdfast group move' or 'holdfast node evict'");
  if (is_instance_key(before, change.key()) || is_instance_key(after, change.key()))
    return fail(
        ErrorCode::permission,
        fmt::format("Cannot change '{}': the key belongs to an instance of a parallel group", change.key()),
        0, "Change the parallel group or its resources. The instances follow");
  if (needs_command_for_instances(before, after, change))
    return fail(
        ErrorCode::permission,
        fmt::format("Cannot change {} of '{}' directly: the instances of a parallel group would not follow",
                    change.name(), change.key()),
        0, "Use the command for the object, such as 'holdfast group set' or 'holdfast group offline'");
  if (change.kind() == tree::Change::DELETE_KEY && parent_path(change.key()).find('/') == std::string::npos &&
      before.exists(change.key()) && after.exists(change.key()) && !is_application_key(change.key()))
    return fail(
        ErrorCode::permission,
        "Cannot delete and create '" + change.key() + "' in one transaction: its runtime state would be lost",
        0, "Use 'holdfast apply'");
  return {};
}

void require_same(const Tree& tree, const std::string& key, Edit* edit) {
  if (const Tree::Key* found = tree.find(key)) edit->require_unchanged(key, Sequence{found->newest_below});
}

std::string group_key_of(const Tree& tree, const std::string& resource) {
  return group_path(tree.get(resource_path(resource), resource::Group));
}

bool same_instance(const Tree& before, const Tree& after, const std::string& resource) {
  const std::string key = resource_path(resource);
  return group_key_of(before, resource) == group_key_of(after, resource) &&
         before.get(key, resource::Type) == after.get(key, resource::Type);
}

bool same_key_counter(const Tree& before, const Tree& after, const std::string& resource) {
  return same_instance(before, after, resource) &&
         same_disk(disk_of(before, resource), disk_of(after, resource));
}

// Checks the resources of `before`, and returns the highest key counter that their disks keep.
Result<uint64_t> release_old_objects(const Tree& before, const Tree& after, Edit* edit) {
  uint64_t floor = before.get("cluster", cluster::GenerationFloor);
  for (const auto& name : before.children("resources")) {
    const std::string key = resource_path(name);
    const std::string group = group_key_of(before, name);
    if (same_instance(before, after, name)) {
      failover::keep_former_claim(before, name, failover::claim_of(after, name), edit);
    } else if (failover::may_be_running(before, name) ||
               in_maintenance(before, NodeId{before.get(group, group::Owner)})) {
      return fail(
          ErrorCode::busy,
          "Cannot delete resource '" + name + "' or change its Group or Type: the resource may be running", 0,
          "Stop it first: holdfast resource offline " + name);
    }
    if (same_key_counter(before, after, name)) continue;
    require_same(before, key, edit);
    require_same(before, group, edit);
    floor = std::max(floor, before.get(group, group::Generation) + before.get(key, resource::KeyOffset));
  }
  return floor;
}

}  // namespace

bool is_runtime_state(std::string_view key, std::string_view name) {
  if (is_application_key(key)) return false;
  const std::string_view root = key.substr(0, key.find('/'));
  const auto depth = std::count(key.begin(), key.end(), '/');
  if (root == "unconfirmed" || root == "revoked") return true;
  if (root == "cluster")
    return depth == 0 ? name.empty() || is_cluster_state(name) : at_or_below(key, "cluster/Starts");
  if (root == "nodes") return depth <= 1 && (name.empty() || is_node_state(name));
  if (root == "types" || depth == 0) return false;
  if (depth == 1) return root == "groups" ? is_group_state(name) : is_resource_state(name);
  const std::string_view below = key.substr(key.find('/', root.size() + 1) + 1);
  return is_one_of(below.substr(0, below.find('/')), {"History", "Left", "Checkpoints"});
}

bool is_instance_key(const Tree& tree, std::string_view key) {
  const auto parts = split(key, '/');
  return parts.size() >= 2 && ((parts[0] == "groups" && failover::is_instance(tree, parts[1])) ||
                               (parts[0] == "resources" && failover::belongs_to_instance(tree, parts[1])));
}

Status protect_runtime_state(const Tree& before, const Tree& after, Transaction* transaction) {
  for (const auto& change : transaction->changes()) RETURN_IF_ERROR(check_raw_change(before, after, change));
  Edit edit;
  HOLDFAST_TRY(const uint64_t floor, release_old_objects(before, after, &edit));
  if (floor != before.get("cluster", cluster::GenerationFloor))
    edit.set("cluster", cluster::GenerationFloor, floor);
  for (const auto& name : after.children("resources")) {
    const std::string key = resource_path(name);
    if (!same_instance(before, after, name) &&
        failover::protects_from_new_resources(before, after.get(key, resource::Group)))
      edit.set(key, resource::Unproven, before.get(group_key_of(after, name), group::Generation));
    if (same_key_counter(before, after, name)) continue;
    if (floor != 0)
      edit.set(key, resource::KeyOffset,
               floor + 1 - std::min(floor, after.get(group_key_of(after, name), group::Generation)));
    if (same_instance(before, after, name) || !before.exists(key)) continue;
    for (const auto value : Names{resource::State, resource::StateGeneration, resource::EndedGeneration})
      edit.unset(key, value);
  }
  transaction->MergeFrom(edit.done());
  return {};
}

}  // namespace holdfast::core
