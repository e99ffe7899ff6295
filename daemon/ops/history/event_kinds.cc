#include "ops/history/event_kinds.h"

#include <algorithm>

namespace holdfast::ops {
namespace {

constexpr EventKind kinds[] = {
    {"GROUP_OWNER", false, "A group has a new owner"},
    {"GROUP_STATE", false, "A group failed, or started without the groups that it depends on"},
    {"RESOURCE_STATE", false, "The state of a resource has changed"},
    {"RESOURCE_DIRTY", false, "A resource was stopped by force, or did not stop completely"},
    {"RESOURCE_HELD", false, "A resource was suspended because its node's lease expired, or has resumed"},
    {"DISK_STATE", false, "A data disk has stopped answering, or answers again"},
    {"CLIENTS", false, "The new owner of a virtual IP has sent tickle ACKs to the clients"},
    {"NODE_STATE", false, "A node has joined"},
    {"NODE_REMOVED", false, "A node has left the cluster"},
    {"NODE_QUARANTINED", false, "A node failed too often, and gets groups only as a last resort"},
    {"NODE_FENCE", false, "Groups wait for the reset of a node, or the node is being powered off"},
    {"NETWORK_STATE", false, "A network of this node lost or regained its carrier"},
    {"MONITOR_STATE", false, "A resource monitor died"},
    {"CLUSTER_STATE", false, "This node became ready, left the cluster, or restarted it after a crash"},
    {"REGROUP", false, "The nodes are agreeing on a new membership"},
    {"QUORUM_STATE", false, "The quorum was acquired, lost or unreachable, or needs a new key"},
    {"QUORUM_DEVICE", false, "The quorum has moved to another LUN, or that move failed"},
    {"CHECKPOINT", false, "Checkpointed files were restored, or caused an error"},
    {"CONFIRMATION", false, "A change is waiting for confirmation, or was undone"},
    {"VIEW", true, "A new membership was installed"},
    {"VALUE", true, "A value of the database has changed"},
    {"KEY_CREATED", true, "A database key was created"},
    {"KEY_DELETED", true, "A database key was deleted"},
};

}  // namespace

std::span<const EventKind> event_kinds() {
  return kinds;
}

bool is_internal_event(std::string_view name) {
  return std::any_of(std::begin(kinds), std::end(kinds),
                     [&](const EventKind& kind) { return kind.internal && kind.name == name; });
}

}  // namespace holdfast::ops
