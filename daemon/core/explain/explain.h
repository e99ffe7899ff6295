// Explains the state and placement of a group or resource (`holdfast why`), from the database and this node's
// recent events. It uses the same placement function as the scheduler.
#pragma once

#include <deque>
#include <functional>

#include "base/error.h"
#include "model/database/tree.h"
#include "model/state/load.h"
#include "proto/api.pb.h"

namespace holdfast::core {

struct ClusterContext {
  const Tree& tree;
  NodeSet members;
  uint64_t wall_ms = 0;
  std::function<Load(NodeId)> load_of;
};

// Returns not_found, with the most similar name, for an unknown object.
Result<api::Explanation> explain(const ClusterContext& around, const api::WhyRequest& request,
                                 const std::deque<api::Event>& remembered);

}  // namespace holdfast::core
