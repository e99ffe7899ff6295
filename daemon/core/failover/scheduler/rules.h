// The rules of decide(). This header is internal to the scheduler.
#pragma once

#include "core/failover/placement/admission.h"
#include "core/failover/placement/policy.h"
#include "core/failover/scheduler/decision.h"
#include "model/state/retries.h"

namespace holdfast::core::rules {

// One group, and the decision that the rules build for it. The functions that return a bool return true, so
// that a rule can end with them.
struct Subject {
  Subject(const Situation& situation, const std::string& name);

  Admission admit(MoveKind kind, NodeSet excluded = {}, NodeId to = {}, UnsuitableNodes unsuitable = {});
  // The group is not at rest, for this reason if it is not empty.
  void wait(std::string reason = {});
  void check_after(Duration time);
  bool propose(std::string cause);
  // Waits, and stores the reason for `status`.
  bool remark(const std::string& reason);
  bool start_move(const Admission& admission, const std::string& reason);

  void rely_on(const std::string& on_path, std::initializer_list<std::string_view> names);
  void drop(std::initializer_list<std::string_view> names);
  void set_owner_cause(const char* cause);
  // Lets the group fail back to its present owner after it has moved.
  void allow_failback(NodeId destination);
  std::string owner_name() const { return node_name(tree, group.owner); }
  bool owner_leaves() const { return owner_key.get(node::Stopping) || owner_key.get(node::Draining); }

  const Situation& now;
  const Tree& tree;
  const failover::GroupFacts group;
  const std::vector<std::string> resources;
  const std::string path;
  const Tree::Key &key, &owner_key;
  const failover::GroupLinks& links;
  const bool is_wanted;
  const failover::Outage outage{tree, group.name};
  Decision decision;
  Edit& edit = decision.edit;
};

// Each rule returns true if it has settled the decision.

// instances.cc
bool update_instances(Subject& s);
bool retire_instance(Subject& s);
// owner_rules.cc
bool replace_absent_owner(Subject& s);
bool continue_move(Subject& s);
bool choose_owner_after_cold_start(Subject& s);
bool leave_unfit_owner(Subject& s);
bool drain(Subject& s);
bool leave_overdue_update(Subject& s);
bool find_node_for_start(Subject& s);
// failure_rules.cc
bool return_failed_move(Subject& s);
bool answer_failover_request(Subject& s);
bool leave_poor_connectivity(Subject& s);
bool retry(Subject& s);
bool forget_failed_move(Subject& s);
// preference_rules.cc
bool make_room_for_follower(Subject& s);
bool separate(Subject& s);
bool fail_back(Subject& s);

}  // namespace holdfast::core::rules
