// The condition of each group. It depends only on the database and the members, so placement may use it.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "model/condition/hindrance.h"
#include "model/condition/resource_condition.h"

namespace holdfast::core::failover {

// The resources that are wanted online together with everything that they need, providers first.
std::vector<std::string> wanted_resources(const Tree& tree, const GroupFacts& group);
// True if `providers` satisfy all Dependencies of the resource.
bool are_needs_met(const Tree& tree, const std::string& resource, const std::set<std::string>& providers);
// True if the group has resources that should run, and has not failed.
bool should_run(const Tree& tree, const std::string& group);
// True if a resource of the group is online, or starts or stops.
bool is_running(const Tree& tree, const std::string& group, NodeSet members);
// True if the owner is about to stop the group, for a move or because its node stops.
bool leaves_owner(const Tree& tree, const GroupFacts& group, NodeSet members);

struct GroupCondition {
  bool is_wanted = false;  // It has wanted resources.
  bool has_failed = false, in_maintenance = false;
  bool runs = false;  // See is_running().
  // The groups that require it may keep running. This stays true while another resource is added or started.
  bool serves = false;
  bool has_failure_in_place = false;  // of any resource, also of an excused one
  // Why the group itself stays down. For a parallel group, this is set if all its instances stay down.
  std::optional<Hindrance> down;

  bool should_run() const { return is_wanted && !has_failed; }
};

// Caches its answers, and so is invalid after the next change of the tree.
class Conditions {
 public:
  Conditions(const Tree& tree, NodeSet members) : tree_(tree), members_(members) {}

  const GroupCondition& of(const std::string& group) const;
  // Returns the hindrance of a group that `group` requires, also indirectly, and that stays down.
  const std::optional<Hindrance>& required_down(const std::string& group) const;
  // True if a group that `group` requires on its owner is down already, and not only about to stop.
  bool is_required_interrupted(const GroupFacts& group) const;
  // True if the group should run. It must also be running if it has failed, is in maintenance, or requires a
  // group that stays down.
  bool takes_room(const std::string& group) const;

  enum class Visit : uint8_t { descend, skip, stop };
  // Visits `group`, and then once each group that a visited group requires. Returns true after a `stop`.
  bool walk_required(const std::string& group, const std::function<Visit(const std::string&)>& visit) const;

 private:
  GroupCondition read(const std::string& group) const;

  const Tree& tree_;
  NodeSet members_;
  mutable std::map<std::string, GroupCondition> conditions_;
  mutable std::map<std::string, std::optional<Hindrance>> required_down_;
};

}  // namespace holdfast::core::failover
