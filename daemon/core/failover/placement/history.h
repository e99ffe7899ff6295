// The record of a group's owners in the database, `groups/<name>/History/<generation>`: when, from where, to
// where, why, and the question that placement answered, so that `holdfast why` can tell and replay it. It is
// bounded for the whole cluster: with many groups each keeps less, and nothing at last.
#pragma once

#include <string>

#include "model/database/tree.h"

namespace holdfast::core {

struct OwnerChange {
  uint64_t generation = 0;
  uint64_t wall_ms = 0;
  NodeId from, to;
  std::string reason;
  std::string question;  // placement_text.h; empty when nobody chose, as in a move to a named node
};

// `groups`: how many there are, which share the room.
void add_to_history(Edit* edit, const Tree& tree, const std::string& group, const OwnerChange& change,
                    size_t groups);
// Oldest first.
std::vector<OwnerChange> read_history(const Tree& tree, const std::string& group);

}  // namespace holdfast::core
