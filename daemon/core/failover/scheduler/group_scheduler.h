// Runs decide() on the locker, and proposes its decisions.
//
// Invariants:
//   G1  Each group has at most one pending proposal, whose preconditions make a repetition harmless.
//   G2  The owner changes only after it has released the group, or has left the view without rejoining.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/failover/placement/dirty_groups.h"
#include "core/failover/placement/failover_host.h"
#include "core/failover/scheduler/decision.h"

namespace holdfast::core {

class GroupScheduler {
 public:
  explicit GroupScheduler(FailoverHost& host) : host_(host) {}

  // Evaluates the dirty groups, and returns their number. Call it after each change.
  size_t evaluate(Instant now);
  void look_again() { dirty_groups_.add_all(); }
  void on_committed(const std::vector<ChangeNotice>& notices, Instant now);
  // Call after a view change, which can lose proposals. `previous` lacks this node if it has just joined.
  void on_view(NodeSet previous, NodeSet removed, NodeSet members, Instant now);
  void on_ready();  // Call on every node before the first update of a view.
  Instant next_deadline() const { return wake_at_; }
  // The input of the decisions, as this node sees it. Its functions refer to the host.
  ClusterContext context(Instant now) const;

 private:
  void propose(const std::vector<std::string>& groups, const Transaction& transaction, std::string cause);
  void propose_batch(const std::vector<Decision>& decisions);
  // node_records.cc
  void count_departures();
  void prepare_cold_start();

  struct Departure {
    uint64_t joins = 0;  // The `Joins` value that ended, or 0 if not read yet.
    bool is_proposed = false;
  };

  FailoverHost& host_;
  failover::DirtyGroups dirty_groups_;
  std::set<std::string> busy_;                 // G1
  std::map<std::string, NodeId> uncommitted_;  // The destinations of pending proposals.
  std::map<NodeId, Instant> seen_since_;       // For this node, and for the members of earlier releases.
  std::map<NodeId, Instant> recovered_at_;     // The end of a drain or of poor connectivity.
  std::map<NodeId, Departure> departures_;     // not counted yet
  bool has_formed_ = false;  // This node has formed the cluster, and must prepare the groups.
  NodeSet joined_;           // The nodes that this node has seen joining.
  Instant arrivals_until_;   // Decisions wait for arriving members until then.
  Instant wake_at_ = Instant::infinite();
};

}  // namespace holdfast::core
