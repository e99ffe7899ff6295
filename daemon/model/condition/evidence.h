// The evidence that a node has checked whether it could run a group. The absence of a readiness problem proves
// nothing without it. A node stores the fingerprints of the checked groups in CheckedGroups, in the same
// update as its problems.
#pragma once

#include <string>
#include <vector>

#include "base/ids.h"
#include "model/database/tree.h"

namespace holdfast::core {

// Below this functional level, every node counts as checked.
inline constexpr uint64_t level_of_evidence = 6;

struct GroupVersion {
  std::string group;
  NodeId owner;
  // Covers all values on which the checks depend. Nodes compare it, so a new formula needs a new level.
  uint32_t settings = 0;
  uint32_t fingerprint = 0;  // Also covers the generation, because an owner does not check its own groups.
  // The group can move, and has finished its start. An earlier check would compete with a failover.
  bool needs_evidence = false;
};

GroupVersion version_of_group(const Tree& tree, const std::string& group);
std::vector<GroupVersion> group_versions(const Tree& tree);

// True while the owner lists the needs of a resource for the first time. No check of another node covers them yet.
bool awaits_needs(const Tree& tree, const std::string& resource);

class Evidence {
 public:
  // Is empty if the node has joined again since it stored the evidence.
  Evidence(const Tree& tree, NodeId node);

  bool covers(const GroupVersion& version) const;
  // True if a takeover by the node must wait for its checks of this group.
  bool lacks(const GroupVersion& version) const;

 private:
  NodeId node_;
  bool is_needed_;
  std::vector<uint32_t> fingerprints_;  // sorted
};

// Adds no change if the node has stored the same evidence.
void write_evidence(const Tree& tree, NodeId node, const std::vector<GroupVersion>& checked, Edit* edit);
// Returns the configured nodes that lack the evidence for one of the groups.
NodeSet unchecked_nodes(const Tree& tree, const std::vector<GroupVersion>& versions);

}  // namespace holdfast::core
