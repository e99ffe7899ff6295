// Wait: what a command's answer may wait for, and whether the tree shows that it happened. Judged again after
// every update and every change of the view, until it is reached, has failed, or the client's time is up.
#pragma once

#include <string>

#include "base/ids.h"
#include "model/database/tree.h"

namespace holdfast::core {

struct Wait {
  enum class Kind : uint8_t {
    nothing,
    group_online,
    group_offline,
    group_owner,  // `object` is owned by `node`, and online there if it is wanted online
    resource_online,
    resource_offline,
    node_empty,       // `node` owns no group any more, and the groups `objects` run
    node_gone,        // `node` is no member any more, and the groups `objects` run
    all_offline,      // nothing runs on any node
    quorum_moved,     // `node` became quorum owner
    quorum_replaced,  // another LUN is the quorum
    in_maintenance,   // `node` is, and its monitors know
    maintenance_over,
    restarted,  // the resources `objects` of group `object`
  };
  Kind kind = Kind::nothing;
  std::string object;
  NodeId node;
  std::vector<std::string> objects = {};

  bool starts_resources() const {
    return kind == Kind::group_online || kind == Kind::group_owner || kind == Kind::resource_online ||
           !objects.empty();
  }
};

struct WaitVerdict {
  enum class Kind : uint8_t { pending, reached, failed };
  Kind kind = Kind::pending;
  std::string why;  // pending: what it still waits for; failed: why it will not happen
};

WaitVerdict judge(const Tree& tree, NodeSet members, const Wait& wait);

}  // namespace holdfast::core
