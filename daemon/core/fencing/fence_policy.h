// Decides from the database whether a node is to be powered off. The quorum owner and the explanations share
// these functions.
#pragma once

#include <string>
#include <vector>

#include "base/ids.h"
#include "model/database/tree.h"

namespace holdfast::core {

struct FenceNeed {
  std::vector<std::string> groups;  // could start on another node if this node were off
  std::string refusal;              // why the node must not be fenced although it blocks groups

  bool is_due() const { return !groups.empty() && refusal.empty(); }
};

FenceNeed fence_need(const Tree& tree, NodeSet members, NodeId node, uint64_t wall_ms);
// True while a healthy group of the node has yet to move or to stop.
bool has_group_to_evacuate(const Tree& tree, NodeSet members, NodeId node, uint64_t wall_ms);

}  // namespace holdfast::core
