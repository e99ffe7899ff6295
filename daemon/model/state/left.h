// Failed stops. Each node records which resources may still run on it (`resources/R/Left/<node id>`). A
// restarted node also reports them in its heartbeats before it joins. No other node starts these resources
// until the record is removed. A record is valid only for the incarnation that wrote it (`Joins`), because an
// older release cannot remove it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "model/database/tree.h"

namespace holdfast::core::failover {

struct LeftNote {
  NodeId node;
  std::string what;
  uint64_t since_ms = 0;  // wall clock
};

std::string left_path(std::string_view resource, NodeId node);
// True if the key `note` exists and was written by the present incarnation of `node`.
bool is_current_note(const Tree& tree, const std::string& note, NodeId node);
// Returns the current notes for a resource. Ignores the notes of evicted nodes.
std::vector<LeftNote> read_left(const Tree& tree, const std::string& resource);
// Returns the advice for the administrator.
std::string left_remedy(const Tree& tree, NodeSet members, NodeId node);
// Returns the complete warning, including the hint.
std::string left_text(const Tree& tree, NodeSet members, const std::string& resource, const LeftNote& note);

}  // namespace holdfast::core::failover
