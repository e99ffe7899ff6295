// Explains the state and placement of a group or resource (`holdfast why`), from the database and this node's
// recent events. It shows the decision that the scheduler makes for the same input.
#pragma once

#include <deque>

#include "base/error.h"
#include "core/failover/placement/situation.h"
#include "proto/api.pb.h"

namespace holdfast::core {

// Returns not_found, with the most similar name, for an unknown object.
Result<api::Explanation> explain(const ClusterContext& around, const api::WhyRequest& request,
                                 const std::deque<api::Event>& remembered);

}  // namespace holdfast::core
