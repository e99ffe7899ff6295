// The part of `why` that concerns related groups and parallel groups.
#pragma once

#include <string>

#include "core/explain/explain.h"

namespace holdfast::core {

// Adds the relations that keep the group from starting, stopping or moving.
void explain_relations(const Situation& around, const std::string& group, api::Explanation* out);
// Adds the state of a parallel group on each node.
void explain_instances(const ClusterContext& around, const std::string& group, api::Explanation* out);

}  // namespace holdfast::core
