// Policy questions that the scheduler, the executors, commands and explanations must answer alike.
#pragma once

#include "core/failover/placement/failover_host.h"
#include "core/failover/placement/placement.h"
#include "model/condition/group_condition.h"

namespace holdfast::core::failover {

// Whether PossibleOwners or a veto forbids starting the resource, or one of the resources, on `node`.
Fitness permission_to_start(const Tree& tree, const std::string& resource, NodeId node, uint64_t wall_ms);
Fitness permission_to_start(const Tree& tree, const std::vector<std::string>& resources, NodeId node,
                            uint64_t wall_ms);

// Returns when to check again because a veto of `resources` may have ended.
std::optional<Duration> next_veto_check(const Tree& tree, const std::vector<std::string>& resources,
                                        uint64_t wall_ms);

bool is_quarantined(const Tree& tree, NodeId node, uint64_t wall_ms);

bool is_stopped(const Tree& tree, const std::vector<std::string>& resources, NodeSet members);

// Like Conditions::takes_room(), for anti-affinity classes. A group also counts until it has stopped.
bool excludes_classmates(const Tree& tree, const std::string& group, NodeSet members);
// True if the follower has ever been online.
bool has_run(const Tree& tree, const std::string& follower);
// Returns a group on the same owner that `runs`, and beside which ClusterEnforcedAntiAffinity forbids a
// start.
std::string enforced_classmate(const Tree& tree, const GroupFacts& group,
                               const std::function<bool(const std::string&)>& runs);
// These concern the move that is under way, or else the last change of owner. A move for poor connectivity is
// both.
bool moves_after_failure(const Tree& tree, const GroupFacts& group);
bool is_move_planned(const Tree& tree, const GroupFacts& group);
// True if at least one resource is online, and so is every wanted resource that may run on the owner.
bool runs_as_wanted(const Tree& tree, const GroupFacts& group, NodeSet members, uint64_t wall_ms);

// Returns a group that `group` must start after and that is not running, or is about to stop. Returns an
// empty string if there is none.
std::string awaited_group(const Tree& tree, const GroupFacts& group, NodeSet members, NodeSet arriving,
                          uint64_t wall_ms);

// True from the start of the cluster until the scheduler has chosen a node for the group.
bool awaits_cold_start(const Tree& tree, const GroupFacts& group);
// When to check again while ClusterGroupWaitDelay lasts for such a group, and otherwise zero.
Duration cold_start_wait(const Tree& tree, const GroupFacts& group, uint64_t wall_ms);

// The preferred nodes that have returned, and to which the group has not failed back yet.
NodeSet failback_nodes(const Tree& tree, const std::string& group);
// Stores those of `nodes` that the group prefers to `owner`, which may be none.
void set_failback_nodes(const Tree& tree, const std::string& group, NodeSet nodes, NodeId owner, Edit* edit);

// The nodes that a related group has left after a failure within FailoverPeriod, and that have not rejoined.
NodeSet recent_failures(const Tree& tree, const std::string& group, uint64_t wall_ms);

uint64_t failover_period_ms(const Tree::Key& group);
bool in_failback_window(const Tree& tree, const std::string& path, uint64_t wall_ms);
// Returns a warning if the group has only one end of a failback window.
std::string failback_window_warning(const std::string& group, const Tree::Key& key);

// Returns another node on which the resource failed to stop, if there is such a node.
NodeId left_elsewhere(const FailoverHost& host, const std::string& resource);

}  // namespace holdfast::core::failover
