// Reads the input of placement from the database once, for many questions. It also counts uncommitted
// decisions, so that groups spread across nodes. It refers to the tree, and is invalid after the next
// apply().
#pragma once

#include <array>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "core/failover/placement/placement.h"
#include "model/database/tree.h"
#include "model/state/connectivity.h"

namespace holdfast::core {

class PlacementSnapshot {
 public:
  // `load_of` may be empty. `wall_ms` determines which quarantines and feedback have expired.
  PlacementSnapshot(const Tree& tree, NodeSet members, uint64_t wall_ms,
                    const std::function<Load(NodeId)>& load_of);

  // Whether a forced move can take a group with these resources to the node. Ignores anti-affinity.
  Fitness fitness(NodeId node, const std::vector<std::string>& resources) const;
  // Names of the nodes that can take the group, as placement decides it.
  std::vector<std::string> able(const std::string& group, const std::vector<std::string>& resources) const;
  // `excluded` contains the current owner if the group must leave it.
  PlacementQuestion question(const std::string& group, const std::vector<std::string>& resources,
                             PlacementCause cause, NodeSet excluded) const;
  GroupConnectivity connectivity(const std::string& group, NodeId node) const;
  void decided(const std::string& group, NodeId to);

 private:
  struct GroupHere {
    NodeId at;
    bool counts = false;
    std::vector<std::string> classes;
  };
  struct NodeHere {
    uint64_t groups = 0;
    std::map<std::string, int, std::less<>> classes;  // The number of groups in each anti-affinity class.
  };
  struct Demand {  // The requirements of one resource.
    std::string resource;
    bool restricted = false;
    bool has_feedback = false;
  };
  void count(const GroupHere& group, int by);
  Fitness general_fitness(NodeId id, NodeSet members) const;
  std::vector<Demand> demands_of(const std::vector<std::string>& resources) const;
  // Also applies the feedback of the resources.
  void judge(CandidateNode* node, const std::vector<Demand>& demands) const;

  const Tree& tree_;
  uint64_t wall_ms_;
  std::vector<CandidateNode> nodes_;                        // The facts that do not depend on the group.
  std::map<std::string, NodeId, std::less<>> ids_;          // by name
  std::map<NodeId, std::vector<std::string>> unreachable_;  // The resources that each node is not ready for.
  std::map<NodeId, ConnectivityByGroup> connectivity_;      // of members
  std::array<NodeHere, nodes_max + 1> here_;
  std::map<std::string, GroupHere, std::less<>> groups_;
};

}  // namespace holdfast::core
