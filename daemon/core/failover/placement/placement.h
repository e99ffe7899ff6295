// Chooses the node for a group, and gives a reason for every node. The function is pure, so decisions can be
// recorded and replayed. placement_snapshot.h reads the question from the database. See
// docs/internals/protocols/failover.md, "Placement".
#pragma once

#include <string>
#include <vector>

#include "base/ids.h"
#include "model/state/load.h"

namespace holdfast::core {

enum class PlacementCause : uint8_t {
  created,           // The group has had no usable owner.
  node_failure,      // The owner has left.
  resource_failure,  // The owner cannot run the group.
  manual,            // An administrator asked for the best node.
  drain,             // The owner is being drained.
  connectivity,      // The owner fails a connectivity check.
  relation,          // The owner does not suit the relations of the group.
};

// The reasons that exclude a node.
enum class Unfit : uint8_t {
  no,            // The node is fit.
  unconfigured,  // The node does not exist.
  down,
  leaving,
  draining,
  paused,
  not_with,       // The leader `detail` is on another node (SameNodeAs).
  apart,          // The node has the group `detail` (ApartFrom).
  no_instance,    // The required instance `detail` will not come online.
  failed_before,  // The move is optional, and the group has failed on the node.
  unsuitable,     // The move is optional, and the node has the drawback `detail`.
  not_possible,   // PossibleOwners of the resource `detail`
  lacks_files,    // `detail` is the resource, whose stored files are lost.
  vetoed,         // `detail` has the resource and its reason.
  no_watchdog,    // The group has AwaitReset.
  excluded,       // The node is the current owner, or `detail` says why the move avoids it.
  no_better,      // The node has not confirmed a better connectivity than the owner's.
};

struct Fitness {
  Unfit unfit = Unfit::no;
  std::string detail;

  bool ok() const { return unfit == Unfit::no; }
  // Returns a predicate such as "is paused", or an empty string for a fit node.
  std::string text() const;
};

constexpr uint32_t score_best = 100;
constexpr uint32_t score_good = 50;  // A node with a lower score is avoided.

struct CandidateNode {
  NodeId id;
  std::string name;
  Fitness fitness;
  uint64_t groups = 0;  // Its other current and incoming groups that should be online.
  Load load;
  // Penalties. A node with a penalty is chosen only if no better node is left.
  std::string out_of_reach;   // A resource with a readiness problem, if any.
  uint32_t connectivity = 0;  // The severity of its connectivity problems for the group.
  std::string connectivity_text;
  std::string stops_group;       // A follower that cannot run there, or a group that would be displaced.
  std::string avoided_group;     // A group on the node that is related through PreferApartFrom.
  std::string awaited_instance;  // A required instance that is not online yet.
  bool quarantined = false;      // The node has crashed too often.
  bool neighbour = false;        // The node runs a group of the same anti-affinity class.
  uint32_t score = score_best;   // The lowest score from any resource of the group.
  std::string score_text;        // "resource 'pg': replica is 3 min behind"

  // Each penalty outweighs all lighter penalties together. Returns 0 without any.
  int penalties() const;
  bool can_take(bool enforced_anti_affinity) const {
    return fitness.ok() && !(neighbour && enforced_anti_affinity);
  }
  // Describes the heaviest penalty as a predicate, such as "is quarantined after repeated failures".
  std::string penalty_text() const;
};

struct PlacementQuestion {
  PlacementCause cause = PlacementCause::created;
  NodeId owner;                      // The current or last owner, if any.
  std::vector<NodeId> preferred;     // best first
  NodeId home;                       // DefaultOwner, used without preferred owners.
  bool enforced = false;             // ClusterEnforcedAntiAffinity
  std::vector<CandidateNode> nodes;  // All configured nodes, ordered by id.
};

struct Placement {
  struct Verdict {
    NodeId node;
    std::string name;
    bool candidate = false;
    std::string why;  // "is paused", "next in the preferred list", "has 2 groups, cpu 10 %"
  };
  NodeId chosen;                  // none: no candidate
  std::vector<Verdict> verdicts;  // all nodes, in order of preference

  // Returns a text of bounded length, with the chosen node first: "n2: next in the preferred list; n1, n4: is
  // down".
  std::string text() const;
};

Placement place(const PlacementQuestion& question);

}  // namespace holdfast::core
