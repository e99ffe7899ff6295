// The results that a command can wait for. A wait is evaluated after each update and view change, until it
// succeeds, fails or times out.
#pragma once

#include <set>
#include <string>

#include "base/ids.h"
#include "model/database/tree.h"

namespace holdfast::core {

struct Wait {
  enum class Kind : uint8_t {
    nothing,
    group_online,  // on `node`, if it is set
    group_offline,
    group_owner,  // `object` is owned by `node`, and online there if it is wanted online
    resource_online,
    resource_offline,
    node_empty,       // `node` owns no group any more, and the groups `objects` run
    node_gone,        // `node` is no member any more, and the groups `objects` run
    all_offline,      // nothing runs on any node
    quorum_moved,     // `node` became quorum owner
    quorum_replaced,  // another LUN is the quorum
    in_maintenance,   // `node` is in maintenance, and its monitors know it
    maintenance_over,
    restarted,  // the resources `objects` of group `object`
  };
  Kind kind = Kind::nothing;
  std::string object;
  NodeId node;
  std::vector<std::string> objects = {};
  std::vector<std::string> others = {};  // Groups that ran before the command, and must run again.
  std::set<std::string> excused = {};    // The resources of these groups that were down before the command.
  std::string survivor = {};             // The identity of the half on which the mirror `object` must start.
  // The `others` that give way. They stay offline if they have no node, given the vetoes at that wall time.
  std::set<std::string> displaced = {};
  uint64_t displaced_at_ms = 0;

  bool starts_resources() const {
    return kind == Kind::group_online || kind == Kind::group_owner || kind == Kind::resource_online ||
           !objects.empty();
  }
};

struct WaitResult {
  enum class Kind : uint8_t { pending, reached, failed };
  Kind kind = Kind::pending;
  std::string why;  // The missing condition, or the cause of the failure.
};

WaitResult judge(const Tree& tree, NodeSet members, const Wait& wait);

}  // namespace holdfast::core
