#include "ops/history/event_kinds.h"

#include <algorithm>

namespace holdfast::ops {
namespace {

constexpr EventKind kinds[] = {
    {"GROUP_OWNER", false, "a group has another owner, and why"},
    {"GROUP_STATE", false, "a group failed, or starts although others that it waits for do not"},
    {"RESOURCE_STATE", false, "a resource is on its way, Online, Offline or Failed"},
    {"RESOURCE_DIRTY", false, "a resource was ended by force, or left something behind"},
    {"RESOURCE_HELD", false, "it stands still because its node may not act, or goes on"},
    {"NODE_STATE", false, "a node has joined"},
    {"NODE_REMOVED", false, "a node is no member any more"},
    {"NODE_QUARANTINED", false, "a node left too often: it gets groups only when no other can take them"},
    {"NETWORK_STATE", false, "a network of this node lost its carrier, or has it again"},
    {"MONITOR_STATE", false, "a resource monitor died"},
    {"CLUSTER_STATE", false, "this node is ready to act, or left the cluster, and why"},
    {"REGROUP", false, "the members agree on who belongs to the cluster, and why they have to"},
    {"QUORUM_STATE", false, "the quorum was won, lost or not reached, or needs another key"},
    {"QUORUM_DEVICE", false, "the quorum lies on another LUN, or could not be moved"},
    {"CHECKPOINT", false, "files that follow a resource: restored, or trouble with them"},
    {"CONFIRMATION", false, "a change that is undone unless it is confirmed"},
    {"VIEW", true, "the members, with the number of this membership"},
    {"VALUE", true, "a value of the database has changed"},
    {"KEY_CREATED", true, "a key of the database is new"},
    {"KEY_DELETED", true, "a key of the database is gone"},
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
