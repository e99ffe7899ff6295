// What could not be ended: each node says in the database which resources may still run on it although they
// should not (`resources/R/Left/<node id>`), and one that has restarted says it in its heartbeats before it
// has joined. No other node starts them until the node takes it back, be it there or gone. A note holds for
// the life that wrote it (`Joins`): the next one writes its own, also if its release knows nothing of notes.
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
// What the database says of a resource. A node that was evicted says nothing any more.
std::vector<LeftNote> read_left(const Tree& tree, const std::string& resource);
// What a person can do about it.
std::string left_remedy(const Tree& tree, NodeSet members, NodeId node);
// All of it in one sentence: what, where, since when, and what to do.
std::string left_text(const Tree& tree, NodeSet members, const std::string& resource, const LeftNote& note);

}  // namespace holdfast::core::failover
