// Facts: groups, resources and nodes as the failover manager reads them out of the database, defaults
// applied. Plain values, read again for each decision; nothing here decides. Keys:
// docs/internals/formats/database.md.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time/time.h"
#include "model/database/tree.h"
#include "model/properties/fields.h"
#include "model/state/nodes.h"

namespace holdfast::core::failover {

// The values of the property RestartAction.
enum class RestartAction : uint8_t { none = 0, restart = 1, restart_and_fail_over = 2 };

struct ResourceFacts {
  std::string name;
  std::string group;
  std::string type;
  std::vector<std::vector<std::string>> needs;  // one resource of each inner list must be online
  std::vector<std::string> dependencies;        // all resources in `needs`
  std::string other_half;                       // of its mirror; see pair_mirror_halves()
  std::optional<bool> persistent;               // inherited from the group if absent; false during a hold
  bool maintenance = false;
  uint64_t restart_request = 0;  // see supervised.h
  uint64_t key_offset = 0;       // added to the group's generation in the keys of its disk
  RestartAction restart_action = RestartAction::restart_and_fail_over;
  uint64_t restart_threshold = 3;
  Duration restart_period;
  Duration restart_delay;
  Duration pending_timeout;
  uint64_t looks_alive_ms = 0;
  uint64_t is_alive_ms = 0;
  uint64_t tolerated_check_failures = 0;
  std::optional<uint64_t> retry_period_ms;  // see retries.h
  Duration deadlock_timeout;
  std::optional<bool> separate_monitor;  // inherited from the type if absent
};

struct GroupFacts {
  bool exists = false;
  std::string name;
  NodeId owner;
  uint64_t generation = 0;
  NodeId previous_owner;
  NodeId move_to;                    // none: no planned move
  uint64_t released_generation = 0;  // == generation: the owner has stopped all resources and starts none
  uint64_t failover_requested = 0;   // == generation: the owner can no longer run the group
  uint64_t stuck_generation = 0;     // == generation: the group failed because a resource failed to stop
  // == generation - 1: when the previous owner released the group, no removed node could still be running it.
  uint64_t settled_generation = 0;
  bool persistent = false;
  bool failed = false;
  bool maintenance = false;  // of the group or of the whole cluster
  Duration start_delay;
  std::vector<std::string> dependencies;  // groups that must be online before this group starts
  NodeId return_to;                       // none unless a planned move has yet to succeed; see supervised.h
  NodeSet move_failed_on;
  std::vector<std::string> repair;            // if not empty, the only resources that run in the failed group
  std::vector<std::string> failed_resources;  // of a failed group; empty if unknown

  bool moving() const { return !move_to.is_none() && move_to != owner; }
  bool released() const { return generation != 0 && released_generation == generation; }
  bool failover_wanted() const { return generation != 0 && failover_requested == generation; }
  bool stuck() const { return failed && generation != 0 && stuck_generation == generation; }
  // The groups of an evicted node have only a previous owner.
  NodeId last_owner() const { return owner.is_none() ? previous_owner : owner; }
  bool settled() const { return settled_generation != 0 && settled_generation + 1 == generation; }
};

// One item of a resource's Dependencies: "disk" is one alternative, "ip1|ip2" are two.
std::vector<std::string> alternatives(std::string_view dependency);
// Returns all resources in Dependencies, including alternatives.
std::vector<std::string> providers_named(const std::vector<std::string>& dependencies);

// True if a hold keeps the resource offline (holds.h).
inline bool is_held(const Tree::Key& resource) {
  return resource.find(resource::StartHolds) != nullptr;
}
// True if the resource is set to run, by itself or with its group, and has no hold.
inline bool is_switched_on(const Tree::Key& resource, bool with_group) {
  return resource.number(resource::PersistentState, with_group ? 1 : 0) != 0 && !is_held(resource);
}

ResourceFacts read_resource(const Tree& tree, const std::string& resource);
GroupFacts read_group(const Tree& tree, const std::string& group);
// True for disks and the file systems on them. The target fences a removed node, even if it keeps running.
bool guarded(const Tree& tree, const ResourceFacts& resource);
// True for disks, mirrors, LUKS volumes, volume groups and file systems.
bool is_storage(std::string_view type);
// Returns the name of the monitor that runs the resource (local_monitors.h). With `alone`, the default is a
// separate monitor.
std::string monitor_of(const Tree& tree, const ResourceFacts& resource, bool alone);
// True if the group or any of its resources should be online.
bool wanted_online(const Tree& tree, const GroupFacts& group, const std::vector<std::string>& resources);

// group -> its resources, in byte order.
using GroupIndex = std::map<std::string, std::vector<std::string>, std::less<>>;
GroupIndex index_groups(const Tree& tree);
const std::vector<std::string>& resources_in(const GroupIndex& index, std::string_view group);

std::vector<std::string> resources_with(const Tree& tree, const TextField& field, std::string_view value);

}  // namespace holdfast::core::failover
