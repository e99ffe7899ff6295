// Validates the final state of a change to several objects. The order of the steps does not matter.
#pragma once

#include <string>
#include <vector>

#include "base/error.h"
#include "model/database/tree.h"

namespace holdfast::core {

// Checks the rules that connect the objects of `after`, and returns the warnings as one text. A flaw that
// `before` already has is only a warning. If `after` was `stored` by a cluster, so is each flaw that
// endangers neither data nor the database. The cost is linear in the number of objects.
Result<std::string> check_configuration(const Tree& before, const Tree& after, bool stored);

// Fails unless `needs` can be the Dependencies of an md-mirror.
Status check_mirror_halves(const Tree& tree, const std::vector<std::string>& needs);

// The error for a LUKS key file that is at or below a checkpointed path.
Error exposed_key_error(const std::string& key_file);

}  // namespace holdfast::core
