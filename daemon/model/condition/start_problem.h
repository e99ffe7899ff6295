// The finding of the owner's checks that a resource would fail at its next start.
#pragma once

#include <string>

#include "model/database/paths.h"
#include "model/database/tree.h"
#include "model/properties/fields.h"
#include "proto/published.h"

namespace holdfast::core {

// Returns a clause that names the resource and the cause, or an empty string. The finding is current only while
// the resource is online.
inline std::string start_problem_of(const Tree& tree, const std::string& name) {
  const std::string problem =
      published_value(tree.get(resource_path(name), resource::Published), published_name::start_problem);
  return problem.empty() ? "" : fmt::format("resource '{}' may not start again: {}", name, problem);
}

}  // namespace holdfast::core
