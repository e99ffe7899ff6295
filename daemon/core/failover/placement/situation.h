// The whole input of the scheduler's decisions.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "core/failover/placement/placement_snapshot.h"

namespace holdfast::core {

// The facts about a takeover that the database lacks, or learns late. The scheduler does not use them.
struct LiveFacts {
  NodeSet arriving = {};                       // See FailoverHost::arriving().
  NodeSet overdue = {};                        // The members whose checks take far too long.
  NodeSet cut_from_quorum = {};                // The members that cannot use the quorum.
  std::vector<std::string> broken_paths = {};  // See witness_path().
};

struct ClusterContext {
  const Tree& tree;
  NodeSet members;
  uint64_t wall_ms = 0;
  std::function<Load(NodeId)> load_of = {};  // May be empty.
  NodeSet unsound = {};                      // The members that miss a network or the quorum LUN.
  // The time since each member has joined or recovered. A missing member has been available for long.
  std::map<NodeId, Duration> available_for = {};
  // True if the heartbeats of the node report that it failed to stop the resource. May be empty.
  std::function<bool(NodeId, const std::string&)> reports_left = {};
  LiveFacts live = {};
};

// Adds the indexes that decisions need. It is invalid after the next change of the tree.
class Situation : public ClusterContext {
 public:
  // `relations` saves building the snapshot while all groups are at rest. It must outlive this object.
  explicit Situation(ClusterContext context, const failover::Relations* relations = nullptr,
                     std::map<std::string, NodeId> uncommitted = {})
      : ClusterContext(std::move(context)), relations_(relations), uncommitted_(std::move(uncommitted)) {}

  const failover::Relations& relations() const {
    return relations_ != nullptr ? *relations_ : snapshot().relations();
  }
  const failover::Conditions& conditions() const { return conditions_; }
  const PlacementSnapshot& snapshot() const {
    if (snapshot_) return *snapshot_;
    snapshot_.emplace(tree, members, wall_ms, load_of);
    for (const auto& [group, to] : uncommitted_) snapshot_->decided(group, to);
    return *snapshot_;
  }
  // Counts a move that is not committed yet.
  void assume(const std::string& group, NodeId to) {
    uncommitted_[group] = to;
    if (snapshot_) snapshot_->decided(group, to);
  }

 private:
  const failover::Relations* relations_;
  std::map<std::string, NodeId> uncommitted_;
  failover::Conditions conditions_{tree, members};
  mutable std::optional<PlacementSnapshot> snapshot_;
};

}  // namespace holdfast::core
