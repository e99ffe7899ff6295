// The failures of a group that still count. From functional level 6 the owner stores them in NodeFailures. See
// docs/concepts/health.md.
#pragma once

#include <string>
#include <vector>

#include "model/database/tree.h"

namespace holdfast::core {

// An outage ends when the group has run on any node for `proven_after`.
enum class OutagePhase : uint8_t {
  none,
  first_failure,  // The next start may well succeed.
  down,           // A restart has failed, or cannot help.
};

struct NodeFailure {
  NodeId node;
  uint64_t wall_ms = 0;                   // of the last failure that counts against the node, or 0
  OutagePhase phase = OutagePhase::none;  // Only the entry of the last failure has a phase.
  std::string cause = {};                 // empty without a phase
  bool operator==(const NodeFailure&) const = default;
};

// Returns the nodes against which a failure of the group still counts. Such a node protects nothing, although
// placement may choose it.
NodeSet nodes_with_failures(const Tree& tree, const std::string& group, uint64_t wall_ms);

inline constexpr uint64_t level_of_node_failures = 6;
bool stores_node_failures(const Tree& tree);
std::vector<NodeFailure> read_node_failures(const Tree& tree, const std::string& group);
// Returns the entry that has a phase, or an empty entry.
NodeFailure present_outage(const Tree& tree, const std::string& group);
// Replaces the entry of `failure.node`, and clears the phase of the others. Returns false if nothing changes.
bool set_node_failure(const Tree& tree, const std::string& group, const NodeFailure& failure, Edit* edit);
// Copies the failures from the history of moves, for the upgrade to level 6.
void seed_node_failures(const Tree& tree, uint64_t wall_ms, Edit* edit);

}  // namespace holdfast::core
