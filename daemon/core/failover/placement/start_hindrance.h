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
// This form reads all groups only once for each situation.
std::optional<failover::Hindrance> lasting_hindrance(const Situation& now, const std::string& group);

// Returns the first reason why the group, or a part of it, does not start on its owner now.
std::optional<failover::Hindrance> start_hindrance(const Situation& now, const std::string& group);

// Returns a group of Requires or Dependencies that is not completely online, and for which `group` would wait
// on `node`. `needs_command` is false if that group is only starting or moving. It skips the groups in
// `restarted`.
std::optional<failover::Hindrance> awaited_on(const Situation& now, const failover::GroupFacts& group,
                                              NodeId node, const std::vector<std::string>& restarted = {});

}  // namespace holdfast::core
