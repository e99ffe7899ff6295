// Pairs each resource of a status with its group and its wanted state.
#pragma once

#include <vector>

#include "proto/api.pb.h"

namespace holdfast::ops {

// The pointers refer to the status.
struct ResourceGoal {
  const api::ResourceStatus* resource;
  const api::GroupStatus* group;
  bool is_wanted;  // False after `resource offline` or `group offline`. Always true in an overview.
  bool is_online() const { return resource->state_text() == "Online"; }
};
std::vector<ResourceGoal> resource_goals(const api::Status& status);

}  // namespace holdfast::ops
