// Admits or refuses every move. The scheduler's rules and the commands only propose moves. A leader and its
// followers (SameNodeAs) form a unit, and the leader is placed for all of them.
#pragma once

#include <map>
#include <string>

#include "core/failover/placement/situation.h"
#include "model/state/facts.h"

namespace holdfast::core {

enum class MoveKind : uint8_t {
  takeover,       // The owner has left, or the group never had one.
  underway,       // The move has begun, and its destination must still be able to take the group.
  start,          // The stopped group needs a node on which it may start.
  relation,       // The owner does not suit the relations of the group.
  drain,          // The owner is being drained, or stops.
  command,        // An administrator moves the group.
  failure,        // A resource has used up its restarts.
  go_back,        // The group has failed after a planned move.
  retry,          // A node has become available for a failed group.
  connectivity,   // The owner fails a connectivity check of the group.
  follower_room,  // The follower cannot run on the node of its leader.
  separation,     // PreferApartFrom
  failback,
};

// Nodes that a move must not choose, each with the reason as a predicate of that node.
using UnsuitableNodes = std::map<NodeId, std::string>;

struct Move {
  MoveKind kind;
  std::string group;      // The group that causes the move.
  NodeSet excluded = {};  // The owner if the group must leave it, and the nodes that were tried before.
  NodeId to = {};         // If none, placement chooses the node.
  bool is_forced = false;
  UnsuitableNodes unsuitable = {};
};

struct Admission {
  NodeId to;                  // None if the move is refused.
  std::string text;           // Why this node was chosen, or why the move is refused.
  std::string hint = {};      // How an administrator can lift the refusal, if that is known.
  std::string question = {};  // See placement_text.h. Empty if the destination was given.
  bool moves_leader = false;  // The group is a follower, and takes its unit along.
  // Set if a node is refused only for a penalty or a recent return, which can end without an update.
  std::optional<Duration> ask_again_after = {};

  explicit operator bool() const { return !to.is_none(); }
};

Admission admit(const Situation& now, const Move& move);

// The nodes to which a retry could move the failed group, if no limit and no other group prevented it.
NodeSet nodes_ready_for(const Situation& now, const std::string& group);
// The failovers of the group in the current FailoverPeriod.
uint64_t recent_failovers(const Tree::Key& group, uint64_t wall_ms);

// Returns why the stopped group may not start on its owner, as a predicate of that node, or an empty string.
std::string start_ban(const ClusterContext& now, const failover::GroupFacts& group,
                      const std::vector<std::string>& resources);

}  // namespace holdfast::core
