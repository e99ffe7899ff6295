// An administrator's change is supervised until its resources have been online for `proven_after`. A failure
// in that time is blamed on the change, and so does not follow the ordinary failure policy:
//   - A resource that was added to a running group (Unproven) fails alone.
//   - A resource that is restarted by a command (RestartRequest) fails on its node.
//   - A group that cannot start after a planned move goes back (ReturnTo).
// The owner removes these marks. A failed group under repair (Repair) stays as it is until the next command.
#pragma once
#include <map>
#include <string>
#include <vector>
#include "model/state/facts.h"

namespace holdfast::core::failover {

// False for a node whose last incarnation ran a release before 0.3, which ignores all of this.
bool supervises_changes(const Tree& tree, NodeId node);

// True if a resource that is added to the group now must be marked Unproven.
bool protects_from_new_resources(const Tree& tree, const std::string& group);
// True if the resource is marked Unproven, and no other resource depends on it.
bool is_unproven(const Tree& tree, const std::string& resource);
// Returns the number of the supervised restart of a resource, or 0.
uint64_t restart_request(const Tree& tree, const Tree::Key& resource);

// Whether the group must leave its node after this resource has used up its restarts.
bool failure_moves_group(const Tree& tree, const GroupFacts& group, const ResourceFacts& resource);

// The notes of a failed planned move keep a drain or poor connectivity from trying the same node again.
struct FailedMove {
  NodeSet nodes;
  std::string text;
  uint64_t wall_ms = 0;
};
void note_failed_move(const std::string& group, const FailedMove& move, Edit* edit);
// Adds no change if the group has no such notes.
void forget_failed_move(const Tree& tree, const std::string& group, Edit* edit);

// The values that take effect only when the resource starts, by property name.
using StartSettings = std::map<std::string, std::string>;
StartSettings start_settings(const Tree& tree, const std::string& resource);

}  // namespace holdfast::core::failover
