// Why a group or a resource is where and how it is, in sentences for people (`holdfast why`). Pure: read out
// of the database and of what this node remembers; who could own the group is judged by the same function
// that decides it (core/failover/placement/placement.h).
#pragma once

#include <deque>
#include <functional>

#include "base/error.h"
#include "model/database/tree.h"
#include "model/state/load.h"
#include "proto/api.pb.h"

namespace holdfast::core {

struct Surroundings {
  const Tree& tree;
  NodeSet members;
  uint64_t wall_ms = 0;
  std::function<Load(NodeId)> load_of;
};

// not_found when there is no such object, with the nearest name.
Result<api::Explanation> explain(const Surroundings& around, const api::WhyRequest& request,
                                 const std::deque<api::Event>& remembered);

}  // namespace holdfast::core
