// Explains waits for a reset and power fencing in `status`, `why` and `whatif`.
#pragma once

#include <optional>
#include <string>

#include "base/ids.h"
#include "base/time/time.h"
#include "model/database/tree.h"
#include "proto/api.pb.h"

namespace holdfast::core {

void warn_of_fencing(const Tree& tree, NodeSet members, api::Status* status);
// Explains why a node that blocks the group is being fenced, or is not fenced.
void explain_fencing(const Tree& tree, NodeSet members, uint64_t wall_ms, const std::string& group,
                     api::Explanation* explanation);

// For a preview: adds the changes that end the waits for nodes outside `members`, if they are over `elapsed` after the failure.
// Returns the time until the next wait ends.
std::optional<Duration> suppose_resets(const Tree& tree, NodeSet members, Duration elapsed, Edit* edit);
// Adds a warning for each group that would wait. `tree` is the database before suppose_resets().
void warn_of_reset_waits(const Tree& tree, NodeSet members, api::Forecast* forecast);

}  // namespace holdfast::core
