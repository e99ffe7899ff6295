// The reasons why a takeover would fail, or may fail. Each function judges one group or node by itself.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "core/failover/placement/situation.h"
#include "model/condition/evidence.h"

namespace holdfast::core {

// How the cluster loses a node.
enum class Departure : uint8_t {
  failure,
  stop,   // The node moves its groups away, and may then be switched off.
  drain,  // The node moves its groups away, and keeps its instances and its witness.
};

struct Risk {
  enum class Certainty : uint8_t {
    unchecked,  // The checks of a node have not finished.
    suspected,  // An earlier failure or a doubtful finding. The service may well run.
    known,
  };
  Certainty certainty;
  std::string text;
  std::string next = {};  // an imperative
  bool is_of_quorum = false;
  bool is_delay = false;  // The service starts when a wait for Dependencies has timed out.
};

// Replaces `worst` if `other` is more certain, or as certain and more than a delay.
void keep_worst(std::optional<Risk>* worst, std::optional<Risk> other);

// Returns why the remaining members would lose the quorum.
std::optional<Risk> quorum_risk(const ClusterContext& now, NodeSet lost, Departure how);
// Returns why the group may not start after it has left its owner, on whichever node.
std::optional<Risk> own_risk(const Situation& now, const failover::GroupFacts& group, Departure how);

// With too small a LeaseMarginMs, the failure of any node stops the agents on all nodes. Returns the risk of a
// running group whose agent would not restart after that.
std::optional<Risk> regroup_risk(const Situation& now, const std::string& group);

// Judges the members as standbys. It is invalid after the next change of the tree.
class Standbys {
 public:
  // `now` must outlive this object.
  explicit Standbys(const Situation& now);

  // Returns the members on which the group may not start although placement allows them. Each text is a
  // predicate of that node.
  std::map<NodeId, Risk> risks_of(const failover::GroupFacts& group) const;

 private:
  struct Unready {
    std::string why;
    bool affects_placement = false;
  };
  struct Standby {
    Evidence evidence;
    std::map<std::string, Unready> unready;  // by resource
  };
  std::optional<Risk> readiness_risk(const Standby& standby, const std::vector<std::string>& wanted) const;

  const Situation& now_;
  std::map<NodeId, Standby> members_;
};

}  // namespace holdfast::core
