// The scheduler runs on the locker, and proposes the owner of each group from the committed database and the
// view. All moves use `change_owner`. A planned move first waits until the old owner has released the group.
// Invariants: R1  Each group has at most one pending proposal. Its preconditions make a repetition by a new
// locker harmless. R2  The owner changes only after it has released the group, or has left the view without
// rejoining.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/failover/placement/dirty_groups.h"
#include "core/failover/placement/failover_host.h"
#include "core/failover/placement/placement.h"
#include "core/failover/placement/placement_snapshot.h"
#include "model/state/facts.h"

namespace holdfast::core {

constexpr uint64_t hour_ms = 3'600'000;

class GroupScheduler {
 public:
  explicit GroupScheduler(FailoverHost& host) : host_(host) {}

  // Evaluates the dirty groups, and returns their number. Call it on the ready locker after each change.
  size_t evaluate(Instant now);
  void look_again() { dirty_groups_.add_all(); }
  void on_committed(const std::vector<ChangeNotice>& notices, Instant now);
  // Call after a view change, which can lose proposals. `previous` lacks this node if it has just joined.
  void on_view(NodeSet previous, NodeSet removed, NodeSet members, Instant now);
  void on_ready();  // Call on every node before the first update of a view.
  Instant next_deadline() const { return wake_at_; }

 private:
  using Resources = std::vector<std::string>;

  void evaluate_group(const std::string& group, const Resources& resources, Instant now);
  void evaluate_without_owner(const failover::GroupFacts& group, const Resources& resources, Instant now);
  std::string may_still_run(const failover::GroupFacts& group, const Resources& resources) const;
  void evaluate_drain(const failover::GroupFacts& group, const Resources& resources);
  void evaluate_forbidden(const failover::GroupFacts& group, const Resources& resources);
  void evaluate_move(const failover::GroupFacts& group, const Resources& resources);
  void cancel_move(const failover::GroupFacts& group, const std::string& cause);
  void evaluate_failed(const failover::GroupFacts& group, const Resources& resources, Instant now);
  void evaluate_failover_request(const failover::GroupFacts& group, const Resources& resources);
  void take_over(const failover::GroupFacts& group, NodeId to, const std::string& reason);
  void finish_move(const failover::GroupFacts& group, NodeId to, const std::string& reason);
  void change_owner(const failover::GroupFacts& group, NodeId to, const std::string& reason, Edit edit);
  void start_move(const failover::GroupFacts& group, NodeId to, const std::string& reason, Edit edit = {});
  void add_move(Edit& edit, const failover::GroupFacts& group, NodeId to, const std::string& reason);
  void propose(const std::string& group, Edit edit, const std::string& cause);
  void remark(const failover::GroupFacts& group, const std::string& reason);
  PlacementSnapshot& placement_snapshot();
  Placement choose(const failover::GroupFacts& group, const Resources& resources, PlacementCause cause,
                   NodeSet excluded);
  void wake(Instant at) { wake_at_ = std::min(wake_at_, at); }

  static void set_owner_cause(Edit& edit, const failover::GroupFacts& group, const char* cause);

  // failed_moves.cc
  void supervise_move(Edit& edit, const failover::GroupFacts& group, NodeId to, bool planned) const;
  void evaluate_failed_move(const failover::GroupFacts& group, const Resources& resources);
  bool may_return(const failover::GroupFacts& group, const Resources& resources);

  // connectivity_moves.cc
  bool moves_for_connectivity(const failover::GroupFacts& group, const Resources& resources, Instant now);
  void forget_connectivity_attempt(const std::string& group, Instant now);

  // related_moves.cc
  const failover::Relations& relations() const { return dirty_groups_.relations(); }
  bool moves_for_relations(const failover::GroupFacts& group, const Resources& resources, Instant now);
  bool leaves_unfit_owner(const failover::GroupFacts& group, const Resources& resources);
  bool can_move_with_followers(const failover::GroupFacts& leader) const;
  bool makes_room_for_follower(const failover::GroupFacts& group, const Resources& resources, Instant now);
  bool separates(const failover::GroupFacts& group, const Resources& resources, Instant now);
  Placement choose_among(const failover::GroupFacts& group, const Resources& resources, Instant now,
                         const std::function<bool(const CandidateNode&)>& is_suitable);
  Placement choose_with_leader(const failover::GroupFacts& follower, const failover::GroupFacts& leader);
  void record_failure(Edit& edit, const failover::GroupFacts& group) const;

  // instances.cc
  void update_instances(const failover::GroupFacts& group, const Resources& resources);
  bool retires_instance(const failover::GroupFacts& instance, const Resources& resources);
  void collect_instance_changes(Transaction* batch, const std::string& group, const Edit& edit);
  void propose_instance_changes();

  // failback.cc
  bool has_settled(const std::string& group, NodeId node, Instant now);
  void evaluate_failback(const failover::GroupFacts& group, const Resources& resources, Instant now);
  void record_returns();
  bool may_fail_back(const std::string& group, NodeId to, const Resources& resources, Instant now);
  // node_events.cc
  void count_departures();
  bool waits_for_preferred(const failover::GroupFacts& group, const Resources& resources, Instant now);
  void evaluate_cold_start(const failover::GroupFacts& group, const Resources& resources, Instant now);
  void obey_cold_start();
  Edit no_longer_failed(const failover::GroupFacts& group) const;
  void try_again(const failover::GroupFacts& group, Edit edit, const std::string& why);
  NodeSet beyond_reach(const Resources& resources) const;
  bool returns_to_reach(const failover::GroupFacts& group, const Resources& resources);

  FailoverHost& host_;
  failover::DirtyGroups dirty_groups_;
  std::set<std::string> busy_;                           // R1
  std::map<std::string, NodeId> planned_;                // Uncommitted decisions, which placement counts.
  std::optional<PlacementSnapshot> placement_snapshot_;  // Created on demand, for one evaluation.
  std::string question_;                                 // The last question of choose().
  Transaction instance_updates_, instance_deletions_;    // Collected during one evaluation.
  std::map<NodeId, Instant> member_since_;               // As observed by this node.
  struct Departure {
    uint64_t life = 0;  // The `Joins` value that ended, or 0 if not read yet.
    bool proposed = false;
  };
  std::map<NodeId, Departure> departures_;  // not counted yet
  bool cold_ = false;                       // this node has formed the cluster and must prepare the groups
  NodeSet joined_;                          // nodes that this node has seen joining
  bool recording_returns_ = false;
  Instant arrivals_until_;                      // decisions wait for arriving members until then
  std::map<std::string, NodeSet> lacked_;       // The nodes that were not ready since each group failed.
  std::map<std::string, std::string> remarks_;  // The last Reason that was proposed on its own.
  struct ConnectivityAttempt {
    NodeId from;
    uint64_t generation = 0;  // before the last move
    NodeId to;                // of the last move
    NodeSet tried;            // the nodes from which the group has returned
    Instant until;
  };
  std::map<std::string, ConnectivityAttempt> connectivity_attempts_;  // by group
  Instant wake_at_ = Instant::infinite();
};

}  // namespace holdfast::core
