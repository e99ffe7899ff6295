// The states that readers see. They differ from the stored states only in maintenance, where a failed or
// stopped resource stays under the control of its monitor. No decision may use them.
#pragma once

#include <string>
#include <vector>

#include "model/state/group_state.h"

namespace holdfast::core {

struct ShownResource {
  ResourceState state;
  std::string message;  // empty if the owner has reported none in this generation
};

ShownResource shown_resource(const Tree& tree, NodeSet members, const std::string& resource);
GroupState shown_group_state(const Tree& tree, NodeSet members, const std::string& group,
                             const std::vector<std::string>& resources);

}  // namespace holdfast::core
