// Adds the facts to the status from which model/health decides whether a service is protected.
#pragma once

#include "core/failover/placement/situation.h"
#include "proto/api.pb.h"

namespace holdfast::core {

// Sets the standby of each group, and adds the findings. Call it after add_present().
void describe_protection(const ClusterContext& context, api::Status* status);

}  // namespace holdfast::core
