// Everything that the cluster's own keys hold, by name and type: key.get(group::Owner). What may be set comes
// from the one table (rows.inc); what the cluster writes down for itself is below.
// docs/internals/formats/database.md tells what each means.
#pragma once

#include "model/database/field.h"
#include "model/properties/row.h"

namespace holdfast::core {

// These derive a field, with its default, from a property.
constexpr NumberField number_field(const Property& p) {
  return {p.name, p.has_default ? p.default_number : 0, p.min, p.max};
}
constexpr FlagField flag_field(const Property& p) {
  return {p.name, p.has_default && p.default_number != 0};
}

// clang-format off
#define TYPE(place, name, ...) \
  namespace rows { inline constexpr Place place{Scope::parameter, name}; } \
  namespace place { inline constexpr const char* type_name = name; }
#define NUMBER(place, name, value, help, ...) \
  namespace place { inline constexpr NumberField name = number_field(rows::number(rows::place, #name, value, help) __VA_ARGS__); }
#define BOOLEAN(place, name, value, help, ...) \
  namespace place { inline constexpr FlagField name = flag_field(rows::boolean(rows::place, #name, value, help) __VA_ARGS__); }
#define TEXT(place, name, value, help, ...) \
  namespace place { inline constexpr TextField name{#name, value}; }
#define LIST(place, name, help, ...) \
  namespace place { inline constexpr ListField name{#name}; }
#define TIMED(place, name, member, help, ...) \
  namespace place { inline constexpr NumberField name = number_field(rows::timed(#name, &Timing::member, help) __VA_ARGS__); }
#include "model/properties/rows.inc"
// clang-format on

namespace cluster {
inline constexpr NumberField NextNode{"NextNode"}, Structure{"Structure"}, GenerationFloor{"GenerationFloor"},
    QuorumMoveTo{"QuorumMoveTo"};
inline constexpr FlagField Shutdown{"Shutdown"};
// Counts the updates that copy a parallel group to its instances.
inline constexpr NumberField InstanceUpdates{"InstanceUpdates"};
inline constexpr TextField QuorumReplaceBy{"QuorumReplaceBy"}, QuorumReplaceProblem{"QuorumReplaceProblem"},
    QuorumDevice{"QuorumDevice"}, QuorumMoveResult{"QuorumMoveResult"}, NextAuthority{"NextAuthority"};
// Lists of devices. The quorum owner copies the first three from the superblock and from its sessions.
inline constexpr ListField Witnesses{"Witnesses"}, FailedWitnesses{"FailedWitnesses"},
    LostWitnesses{"LostWitnesses"}, WantedWitnesses{"WantedWitnesses"};
}  // namespace cluster

namespace node {
inline constexpr NumberField EnrollmentExpires{"EnrollmentExpires"}, Joins{"Joins"}, Departures{"Departures"},
    DeparturesSince{"DeparturesSince"}, DepartedJoins{"DepartedJoins"}, QuarantinedUntil{"QuarantinedUntil"};
inline constexpr NumberField MaintenanceAsked{"MaintenanceAsked"}, MaintenanceSeconds{"MaintenanceSeconds"},
    MaintenanceUntil{"MaintenanceUntil"}, MaintenanceChanges{"MaintenanceChanges"};
inline constexpr NumberField AuthorityStep{"AuthorityStep"}, BackupTime{"BackupTime"};
// The incarnation that wrote Joins, and the last Joins that was counted as a return for failback.
inline constexpr NumberField JoinedAs{"JoinedAs"}, ReturnedJoins{"ReturnedJoins"};
// Set by the `network` commands. The node then takes its own addresses from the database.
inline constexpr FlagField FollowsAddresses{"FollowsAddresses"};
// See model/state/nodes.h.
inline constexpr TextField OldMonitor{"OldMonitor"};
inline constexpr NumberField OldMonitorLevel{"OldMonitorLevel"};
inline constexpr TextField BackupProblem{"BackupProblem"};
inline constexpr FlagField Draining{"Draining"}, Stopping{"Stopping"}, HasAuthorityKey{"HasAuthorityKey"};
// Hash of the used token and its certificate request. It lets an interrupted `cluster join` ask again.
inline constexpr TextField EnrollmentRepeat{"EnrollmentRepeat"};
inline constexpr TextField EnrollmentHash{"EnrollmentHash"}, CertificateRequest{"CertificateRequest"},
    Certificate{"Certificate"};
inline constexpr ListField Unreachable{"Unreachable"}, ReadinessProblems{"Obstacles"},
    ReadinessNotes{"ReadinessNotes"}, FormerFingerprints{"FormerFingerprints"},
    ProtectionCodes{"ProtectionCodes"};
// See model/condition/evidence.h.
inline constexpr TextField CheckedGroups{"CheckedGroups"};
inline constexpr NumberField CheckedJoins{"CheckedJoins"};
// See model/state/connectivity.h.
inline constexpr ListField ConnectivityProblems{"ConnectivityProblems"},
    ConnectivityConfirmed{"ConnectivityConfirmed"}, Gateways{"Gateways"};
inline constexpr NumberField ConnectivityJoins{"ConnectivityJoins"};
// See model/fencing/resets.h.
inline constexpr TextField FenceState{"FenceState"}, FenceProblem{"FenceProblem"};
inline constexpr NumberField FenceJoins{"FenceJoins"}, ResetJoins{"ResetJoins"};
inline constexpr FlagField FencedAsMember{"FencedAsMember"};
// See core/fencing/fence_trust.h.
inline constexpr ListField FenceTrustedFor{"FenceTrustedFor"};
inline constexpr TextField FenceTestProblem{"FenceTestProblem"};
inline constexpr FlagField FenceDisproved{"FenceDisproved"};
}  // namespace node

namespace revoked {
inline constexpr TextField Node{"Node"};
inline constexpr ListField WasIn{"WasIn"};
}  // namespace revoked

namespace group {
inline constexpr NumberField Owner{"Owner"}, Generation{"Generation"}, PreviousOwner{"PreviousOwner"},
    MoveTo{"MoveTo"}, ReleasedGeneration{"ReleasedGeneration"}, SettledGeneration{"SettledGeneration"},
    StuckGeneration{"StuckGeneration"}, FailoverRequested{"FailoverRequested"}, FailbackTo{"FailbackTo"},
    FailbackCount{"FailbackCount"}, FailbackSince{"FailbackSince"}, FailedSince{"FailedSince"},
    FailoverCount{"FailoverCount"}, FailoverSince{"FailoverSince"};
// See model/fencing/resets.h.
inline constexpr NumberField ResetGeneration{"ResetGeneration"}, ResetTimeout{"ResetTimeout"},
    ResetPromises{"ResetPromises"};
// See core/failover/placement/policy.h.
inline constexpr NumberField FailbackNodes{"FailbackNodes"}, ColdStartSince{"ColdStartSince"},
    ColdStartGeneration{"ColdStartGeneration"};
inline constexpr FlagField Failed{"Failed"};
inline constexpr TextField Reason{"Reason"}, MoveReason{"MoveReason"}, MoveQuestion{"MoveQuestion"};
// A code of model/codes/codes.h, and the generation that it explains. A failover sets both when it begins.
inline constexpr TextField OwnerCause{"OwnerCause"};
inline constexpr NumberField OwnerCauseGeneration{"OwnerCauseGeneration"};
// See model/state/supervised.h.
inline constexpr NumberField ReturnTo{"ReturnTo"}, ReturnGeneration{"ReturnGeneration"},
    MoveFailedOn{"MoveFailedOn"}, RepairOf{"RepairOf"};
inline constexpr ListField FailedBeforeMove{"FailedBeforeMove"}, Repair{"Repair"};
inline constexpr TextField MoveFailure{"MoveFailure"};
inline constexpr NumberField MoveFailedAt{"MoveFailedAt"};
// See model/state/retries.h.
inline constexpr NumberField TriedOn{"TriedOn"}, RetriedOn{"RetriedOn"}, RetryAwaits{"RetryAwaits"},
    Retries{"Retries"}, FailedResourcesOf{"FailedResourcesOf"};
inline constexpr ListField FailedResources{"FailedResources"}, FailedEarlier{"FailedEarlier"};
// The group has been online, and so may move its leader.
inline constexpr FlagField HasRun{"HasRun"};
// In this generation, an administrator has overridden ClusterEnforcedAntiAffinity.
inline constexpr NumberField ForcedGeneration{"ForcedGeneration"};
// In this generation, the owner runs or is about to start a group that has Requires.
inline constexpr NumberField ActiveGeneration{"ActiveGeneration"};
// The nodes that a related group has left after a failure, and the time of the last such failure.
inline constexpr NumberField FailedOn{"FailedOn"}, FailedOnSince{"FailedOnSince"};
// See core/failover/placement/node_failures.h.
inline constexpr ListField NodeFailures{"NodeFailures"};
// See model/relations/parallel.h.
inline constexpr TextField InstanceOf{"InstanceOf"};
inline constexpr FlagField Retired{"Retired"};
// A command waits until the owner has published its states, and has removed this value.
inline constexpr FlagField ReportRequested{"ReportRequested"};
}  // namespace group

namespace history {
inline constexpr NumberField Time{"Time"}, From{"From"}, To{"To"};
inline constexpr TextField Reason{"Reason"}, Question{"Question"};
}  // namespace history

namespace resource {
inline constexpr NumberField KeyOffset{"KeyOffset"}, State{"State"}, StateGeneration{"StateGeneration"},
    Restarts{"Restarts"}, FailRequest{"FailRequest"};
// In this generation, the resource was online for a while, and its owner stopped it to release the group.
inline constexpr NumberField EndedGeneration{"EndedGeneration"};
// The duration of the last start.
inline constexpr NumberField OnlineMs{"OnlineMs"};
// The identity that the LUN reported when Device was set to an iscsi:// URL.
inline constexpr TextField LunIdentity{"LunIdentity"};
// Objects that the resource was configured with and may still use. See model/schema/claims.h.
inline constexpr ListField FormerClaims{"FormerClaims"};
inline constexpr TextField Message{"Message"};
inline constexpr ListField Published{"Published"}, GivenDisk{"GivenDisk"};
// The owner's report of its last capture of CheckpointFiles. It is valid only in the generation that it
// names.
inline constexpr NumberField CaptureGeneration{"CaptureGeneration"};
inline constexpr ListField CapturePaths{"CapturePaths"};
inline constexpr TextField CaptureProblem{"CaptureProblem"}, CaptureProblemPath{"CaptureProblemPath"};
// See model/state/supervised.h.
inline constexpr NumberField Unproven{"Unproven"};  // the generation in which it was added
inline constexpr NumberField RestartRequest{"RestartRequest"}, RestartGeneration{"RestartGeneration"},
    RestartDone{"RestartDone"};
// Properties that have changed since the resource started.
inline constexpr ListField PendingChanges{"PendingChanges"};
// An object that the plug-in has chosen by itself, such as a volume. See proto/published.h.
inline constexpr TextField Chosen{"Chosen"};
// See model/mirror/mirror.h.
inline constexpr TextField SurvivorRequest{"SurvivorRequest"};
inline constexpr NumberField SurvivorRequestedAt{"SurvivorRequestedAt"};
// See model/condition/holds.h.
inline constexpr ListField StartHolds{"StartHolds"};
inline constexpr NumberField FilesOn{"FilesOn"};
// Below the level of holds, `backup restore` sets this and PersistentState=0 until the files are stored.
inline constexpr FlagField AwaitsFiles{"AwaitsFiles"};
}  // namespace resource

namespace feedback {
inline constexpr NumberField Score{"Score"}, Until{"Until"};
inline constexpr FlagField Veto{"Veto"};
inline constexpr TextField Text{"Text"};
}  // namespace feedback

namespace left {
inline constexpr NumberField Since{"Since"}, Joins{"Joins"};
inline constexpr TextField What{"What"};
}  // namespace left

namespace checkpoint {
inline constexpr NumberField Number{"Number"}, Time{"Time"}, Node{"Node"}, Files{"Files"}, Token{"Token"},
    Offset{"Offset"}, Size{"Size"}, Crc{"Crc"}, Lineage{"Lineage"};
inline constexpr ListField Paths{"Paths"};
inline constexpr FlagField Restored{"Restored"};
}  // namespace checkpoint

namespace unconfirmed {
inline constexpr NumberField Until{"Until"};
inline constexpr FlagField Stopping{"Stopping"};
inline constexpr TextField By{"By"}, Problem{"Problem"};
}  // namespace unconfirmed

}  // namespace holdfast::core
