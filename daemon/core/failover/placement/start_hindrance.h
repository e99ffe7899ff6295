// Why a group does not start. The explanations, the waits of commands and the preview share this answer.
#pragma once

#include <optional>
#include <string>

#include "core/failover/placement/situation.h"

namespace holdfast::core {

// Returns why the relations or the class of the group keep it down until an administrator acts or a node
// returns. Without `wall_ms`, all timed vetoes count as expired.
std::optional<failover::Hindrance> lasting_hindrance(const Tree& tree, const std::string& group,
                                                     NodeSet members, uint64_t wall_ms = UINT64_MAX - 1);

}  // namespace holdfast::core
