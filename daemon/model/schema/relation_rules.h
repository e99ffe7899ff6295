// The rules for relations between groups, and for parallel groups.
#pragma once

#include <string>
#include <vector>

#include "base/error.h"
#include "model/database/tree.h"

namespace holdfast::core {

// Fails with invalid_argument or not_found for an unknown group, a cycle, a contradiction, or a setting that
// a parallel group cannot have. The message is a cause without a subject.
Status check_relations(const Tree& tree);

// Describes each relation that the possible owners make impossible. An eviction can cause such a conflict, so
// a valid database may contain it.
std::vector<std::string> owner_conflicts(const Tree& tree);

// Fails for an owner conflict that `after` has and `before` does not have.
Status check_owner_conflicts(const Tree& before, const Tree& after);

// Returns whether a parallel group cannot have the type, because its instances would share a disk, address or
// name.
bool needs_one_owner(const std::string& type);

}  // namespace holdfast::core
