// The one answer to whether a service would survive the loss of a node, and why not. The status, `why`,
// `whatif`, the drill, drains and `node stop` all take it. It asks admit() for each group in the order of the
// scheduler, and copies no database. See docs/concepts/health.md.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/failover/takeover/risks.h"

namespace holdfast::core {

struct Takeover {
  bool moves = false;        // The group needs another node.
  NodeId to;                 // its node afterwards; none for a parallel group, or if no node takes it
  std::optional<Risk> risk;  // empty if the service is known to survive
};

// It is invalid after the next change of the tree.
class Takeovers {
 public:
  explicit Takeovers(ClusterContext context);

  // Has an entry for each group that would move, restart or lose an instance. It has no instances. Only a
  // group that runs or should run can have a risk. A planned departure ignores the quorum: see quorum_risk().
  std::map<std::string, Takeover> after(NodeSet lost, Departure how);
  // Judges the failure of any one member. `to` is the standby for the owner.
  Takeover after_any_failure(const std::string& group);
  // See Standbys::risks_of().
  std::map<NodeId, Risk> standby_risks(const std::string& group) const;
  const Situation& situation() const { return now_; }

 private:
  class Loss;
  struct Entry {
    std::string name;
    NodeId owner, next_owner;
  };
  // In the order of the scheduler. Call it before the first supposed move.
  const std::vector<Entry>& groups();
  const std::map<std::string, Takeover>& after_failure_of(NodeId node);
  const std::optional<Risk>& quorum_risk_of(NodeId node);

  Situation now_;
  const Standbys standbys_{now_};
  bool has_regroup_margin_;
  std::vector<Entry> groups_;
  std::map<NodeId, std::map<std::string, Takeover>> failures_;
  std::map<NodeId, std::optional<Risk>> quorum_risks_;
};

}  // namespace holdfast::core
