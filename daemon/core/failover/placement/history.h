// Records each change of owner in `groups/<name>/History/<generation>`, with the placement question, so that
// `holdfast why` can replay it. All groups share a size limit, so each keeps fewer entries in a large
// cluster.
#pragma once

#include <string>

#include "model/database/tree.h"

namespace holdfast::core {

struct OwnerChange {
  uint64_t generation = 0;
  uint64_t wall_ms = 0;
  NodeId from, to;
  std::string reason;
  std::string question;    // See placement_text.h. Empty if the destination was given.
  std::string cause = {};  // An owner_cause. Releases before 0.4.0 record none.
  uint64_t failed_ms = 0;  // When the group last became Failed on `to`.
};

// `groups` is the number of groups that share the limit.
void add_to_history(Edit* edit, const Tree& tree, const std::string& group, const OwnerChange& change,
                    size_t groups);
// Marks the newest entry, if there is one.
void add_failure_to_history(Edit* edit, const Tree& tree, const std::string& group, uint64_t wall_ms);
// Oldest first.
std::vector<OwnerChange> read_history(const Tree& tree, const std::string& group);

}  // namespace holdfast::core
