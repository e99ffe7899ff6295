// Survey: what placement has to know of the cluster, read out of the database once and asked many times.
// Owners that are decided but not committed yet are told to it, so that groups which are placed together
// spread. It keeps references to the tree: use it before the next apply(). Pure.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "core/failover/placement/placement.h"
#include "model/database/tree.h"

namespace holdfast::core {

class Survey {
 public:
  // Empty `load_of`: no load is known. `wall_ms` ends quarantines and reports of resources.
  Survey(const Tree& tree, NodeSet members, uint64_t wall_ms, const std::function<Load(NodeId)>& load_of);

  // Whether a forced move can take a group with these resources to the node. Ignores anti-affinity.
  Fitness fitness(NodeId node, const std::vector<std::string>& resources) const;
  // Names of the nodes that can take the group, as placement decides it.
  std::vector<std::string> able(const std::string& group, const std::vector<std::string>& resources) const;
  // `excluded` has the group now and is not to get it.
  PlacementQuestion question(const std::string& group, const std::vector<std::string>& resources,
                             PlacementCause cause, NodeSet excluded) const;
  void decided(const std::string& group, NodeId to);

 private:
  struct GroupHere {
    NodeId at;
    bool counts = false;
    std::vector<std::string> classes;
  };
  struct NodeHere {
    uint64_t groups = 0;
    std::map<std::string, int, std::less<>> classes;  // anti-affinity class -> groups of it
  };
  struct Demand {  // what one resource asks of nodes
    std::string resource;
    bool restricted = false;
    bool has_feedback = false;
  };
  void count(const GroupHere& group, int by);
  Fitness general_fitness(NodeId id, NodeSet members) const;
  std::vector<Demand> demands_of(const std::vector<std::string>& resources) const;
  // Also fills what the resources say about the node.
  void judge(CandidateNode* node, const std::vector<Demand>& demands) const;

  const Tree& tree_;
  uint64_t wall_ms_;
  std::vector<CandidateNode> nodes_;                        // what does not depend on the group
  std::map<std::string, NodeId, std::less<>> ids_;          // by name
  std::map<NodeId, std::vector<std::string>> unreachable_;  // resources that a node cannot serve
  std::array<NodeHere, nodes_max + 1> here_;
  std::map<std::string, GroupHere, std::less<>> groups_;
};

}  // namespace holdfast::core
