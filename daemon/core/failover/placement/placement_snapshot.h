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
#include "model/condition/group_condition.h"
#include "model/database/tree.h"
#include "model/relations/relations.h"
#include "model/state/connectivity.h"

namespace holdfast::core {

class PlacementSnapshot {
 public:
  // `load_of` may be empty. `wall_ms` determines which quarantines and feedback have expired.
  PlacementSnapshot(const Tree& tree, NodeSet members, uint64_t wall_ms,
                    const std::function<Load(NodeId)>& load_of);

  struct Options {
    NodeId only;                    // If set, the question has no other node.
    bool despite_pause = false;     // Paused and draining nodes are eligible.
    bool ignores_yielding = false;  // The groups that give way to this group cause no penalty.
    std::string follower;           // This follower must be able to run on the node too.
  };

  // Names of the nodes that can take the group, as placement decides it.
  std::vector<std::string> able(const std::string& group, const std::vector<std::string>& resources) const;
  // `excluded` contains the current owner if the group must leave it.
  PlacementQuestion question(const std::string& group, const std::vector<std::string>& resources,
                             PlacementCause cause, NodeSet excluded, const Options& options) const;
  GroupConnectivity own_connectivity(const std::string& group, NodeId node) const;
  // For a leader, this includes the checks of its followers.
  GroupConnectivity connectivity(const std::string& group, NodeId node) const;
  void decided(const std::string& group, NodeId to);
  size_t group_count() const { return groups_.size(); }

  // placement_relations.cc. All answers count planned moves as finished.
  const failover::Relations& relations() const { return relations_; }
  // Whether the relations of the group allow the node. Even a forced move obeys them.
  Fitness relation_fitness(const std::string& group, NodeId node) const;
  // Like question(). For a follower, it asks where the group could go together with its leader.
  PlacementQuestion joint_question(const std::string& group, PlacementCause cause, NodeSet excluded) const;
  // Returns a follower that should run but cannot run on the node, or an empty string.
  std::string stranded_follower(const std::string& leader, NodeId node) const;
  // Returns the first of the groups that takes room on the node, or an empty string.
  std::string first_on(const std::vector<std::string>& groups, NodeId node) const;
  // For a follower, returns the node of its leader.
  NodeId node_of(const std::string& group) const { return next_owner_of(relations_.placed_with(group)); }
  // Returns none if that node is not a member.
  NodeId next_owner_of(const std::string& group) const;

 private:
  struct GroupHere {
    NodeId at;
    bool counts = false;
    bool takes_room = false;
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
  bool has_neighbour(const std::string& group, NodeId node) const;
  // placement_relations.cc
  void apply_relations(const std::string& group, const Options& options, CandidateNode* node) const;
  void add_penalties_of(const std::string& group, const Options& options, CandidateNode* node) const;
  Fitness fitness_beside_others(const std::string& group, NodeId node) const;
  CandidateNode as_follower(const std::string& follower, NodeId id) const;
  const std::string& missing_instance(const std::string& group, NodeId node) const;
  bool runs_on(const std::string& group, NodeId node) const;

  const Tree& tree_;
  NodeSet members_;
  failover::Relations relations_;
  failover::Conditions conditions_{tree_, members_};
  mutable std::map<std::pair<std::string, NodeId>, std::string> missing_instances_;  // a cache
  uint64_t wall_ms_;
  std::vector<CandidateNode> nodes_;                        // The facts that do not depend on the group.
  std::map<std::string, NodeId, std::less<>> ids_;          // by name
  std::map<NodeId, std::vector<std::string>> unreachable_;  // The resources that each node is not ready for.
  std::map<NodeId, ConnectivityByGroup> connectivity_;      // of members
  std::array<NodeHere, nodes_max + 1> here_;
  std::map<std::string, GroupHere, std::less<>> groups_;
};

}  // namespace holdfast::core
