// Releases the groups of an absent node when its watchdog must have reset the machine. Every member counts
// the time, because any member may become the quorum owner.
//
// Invariants:
//   F3  The count starts after the node's lease has expired, and starts again after every view with that
//       node.
#pragma once

#include <map>
#include <set>
#include <string>

#include "core/fencing/fencing_task.h"

namespace holdfast::core {

class ResetWaits : public FencingTask {
 public:
  explicit ResetWaits(FailoverHost& host) : FencingTask(host) {}

  void on_view(NodeSet members);
  // `groups` includes every group with a promise.
  void on_time(const std::set<std::string>& groups, Instant now);

 private:
  void release(NodeId node, Instant now);

  std::map<NodeId, Instant> absent_since_;
};

}  // namespace holdfast::core
