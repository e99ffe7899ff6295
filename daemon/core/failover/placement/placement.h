// Placement: which node takes a group, and why every other one does not. One pure
// function of one plain question: the same question has the same answer on every node and in every later
// release that keeps the rules, so decisions can be recorded and replayed. What is asked is read out of the
// database by survey.h; as text it is in placement_text.h. See docs/protocols/failover.md, "Placement".
#pragma once

#include <string>
#include <vector>

#include "base/ids.h"
#include "model/state/load.h"

namespace holdfast::core {

enum class PlacementCause : uint8_t {
  created,           // never had an owner, or none that could run it
  node_failure,      // its owner is gone
  resource_failure,  // its owner cannot run it
  manual,            // an administrator asked for the best possible node
  drain,             // its owner is being emptied
};

// Why a node cannot own a group, whatever else.
enum class Unfit : uint8_t {
  no,            // it can
  unconfigured,  // there is no such node
  down,
  leaving,
  draining,
  paused,
  not_possible,  // PossibleOwners of the resource `detail`
  vetoed,        // a resource said no; `detail` says which, and its words
  excluded,      // by the question: it has the group now
};

struct Fitness {
  Unfit unfit = Unfit::no;
  std::string detail;

  bool ok() const { return unfit == Unfit::no; }
  // "is paused", "is no possible owner of resource 'pg'"; empty when it can.
  std::string text() const;
};

constexpr uint32_t score_best = 100;
constexpr uint32_t score_good = 50;  // below, a node is avoided while another one is left

struct CandidateNode {
  NodeId id;
  std::string name;
  Fitness fitness;
  uint64_t groups = 0;  // that it owns or is to get, and that are wanted online; the one in question left out
  Load load;
  // Objections: it is taken only when nobody better is left, since even a bad chance is one.
  std::string out_of_reach;     // a resource that it has an obstacle for; empty: none
  bool quarantined = false;     // it left the cluster too often without a word
  bool neighbour = false;       // runs a group of the same anti-affinity class
  uint32_t score = score_best;  // the lowest that a resource of the group gives it
  std::string score_text;       // "resource 'pg': replica is 3 min behind"

  // The heavier objection weighs more than all lighter ones together. 0: there is none.
  int objections() const;
  bool can_take(bool enforced_anti_affinity) const {
    return fitness.ok() && !(neighbour && enforced_anti_affinity);
  }
  bool welcome() const { return fitness.ok() && objections() == 0; }
};

struct PlacementQuestion {
  PlacementCause cause = PlacementCause::created;
  NodeId owner;                      // the present or last one; none: never had one
  std::vector<NodeId> preferred;     // best first
  NodeId home;                       // DefaultOwner: where it starts when it prefers nobody
  bool enforced = false;             // ClusterEnforcedAntiAffinity
  std::vector<CandidateNode> nodes;  // all configured ones, in order of id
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

  // "n2: next in the preferred list; n1, n4: is down; n3: is paused", the chosen one first; bounded, however
  // many nodes there are.
  std::string text() const;
};

Placement place(const PlacementQuestion& question);

}  // namespace holdfast::core
