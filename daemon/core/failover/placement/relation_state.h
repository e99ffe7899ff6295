// Decides from the committed database whether the relations of a group let it run. Executors, explanations
// and previews must all get the same answers.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "model/condition/group_condition.h"
#include "model/relations/relations.h"

namespace holdfast::core::failover {

// True if the group may still run, and the cluster cannot stop it: in maintenance, or after a failed stop.
bool cannot_be_stopped(const Tree& tree, const std::string& group, NodeSet members);

// Returns the destination of a move, or the owner if maintenance postpones the move or the destination is down.
NodeId next_owner(const Tree& tree, const Tree::Key& group, NodeSet members);

// Caches its answers, and so is invalid after the next change of the tree.
class RelationState {
 public:
  RelationState(const Tree& tree, const Relations& relations, NodeSet members, uint64_t wall_ms)
      : tree_(tree), relations_(relations), members_(members), wall_ms_(wall_ms) {}

  const Conditions& conditions() const { return conditions_; }
  // Returns why the group must not run on its owner.
  const std::optional<Hindrance>& stop_cause(const std::string& group);
  // Like stop_cause(), but a stopped group also waits until each required group is completely online.
  std::optional<Hindrance> start_hindrance(const std::string& group, NodeSet arriving = {});
  // True if the owner is about to stop or restart the group. Its dependents then stop.
  bool will_stop(const std::string& group);
  // True if the group stops because of a failure, and so must not wait for its dependents.
  bool stops_unplanned(const GroupFacts& group) const;
  // The groups that require this group on its present owner, and that the cluster can stop.
  std::vector<GroupFacts> stoppable_dependents(const GroupFacts& group) const;
  // Returns a group of PreferApartFrom that should run on the owner of `group`, or an empty string.
  std::string unwanted_neighbour(const std::string& group) const;

 private:
  std::optional<Hindrance> find_stop_cause(const GroupFacts& group);
  NodeId destination(const std::string& group) const;
  bool occupies(const std::string& group, NodeId node) const;
  const std::string& outage_of(const std::string& group);

  const Tree& tree_;
  const Relations& relations_;
  NodeSet members_;
  uint64_t wall_ms_;
  Conditions conditions_{tree_, members_};
  std::map<std::string, std::optional<Hindrance>> stop_causes_;  // by group
  std::map<std::string, std::string> outages_;                   // by group
};

}  // namespace holdfast::core::failover
