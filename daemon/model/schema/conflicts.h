// Configurations that `create` and `set` refuse or warn of. A stored configuration may still contain them.
#pragma once

#include "base/ids.h"
#include "model/schema/claims.h"

namespace holdfast::core {

// Returns another resource whose configured or former claim conflicts with `claim`, or an empty string.
// `owners` are the nodes on which `resource` can run.
std::string conflicting_resource(const Tree& tree, const std::string& resource, const failover::Claim& claim,
                                 NodeSet owners);

std::string unfenced_mount_warning(const std::string& resource);

// Returns one warning for each unsafe setting.
std::vector<std::string> unsafe_settings(const Tree& tree);

// Returns the warnings that only `after` has, as one text.
std::string new_unsafe_settings(const Tree& before, const Tree& after);

}  // namespace holdfast::core
