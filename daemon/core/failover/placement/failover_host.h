// FailoverHost: what the rest of the core gives to the failover manager. Nothing here may call back into the
// manager before it has returned, except `done` of propose(), which may be called at any time, even within
// propose().
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "base/time/time.h"
#include "model/database/tree.h"
#include "model/state/load.h"
#include "proto/monitor.pb.h"

namespace holdfast::core {

class FailoverHost {
 public:
  virtual ~FailoverHost() = default;

  virtual const Tree& database() const = 0;  // committed state only
  virtual NodeId self() const = 0;
  virtual NodeSet members() const = 0;  // current view
  virtual bool is_locker() const = 0;   // decisions are made here
  virtual bool ready() const = 0;       // view installed and recovered: updates flow
  virtual uint64_t wall_time_ms() const = 0;
  // What no reservation guards must not start on this node before this Instant (lease of removed nodes).
  virtual Instant guard_until() const = 0;
  // The working lease of this node has not lapsed: what no reservation guards may come up on it.
  virtual bool has_lease() const { return true; }
  // True if the node's heartbeats report that it failed to stop the resource. This is known before it joins.
  virtual bool reports_left(NodeId, const std::string& /*resource*/) const { return false; }
  virtual Incarnation incarnation() const { return {}; }
  // Members that have not committed their Joins yet. Their flags and states describe an earlier incarnation.
  virtual NodeSet arriving() const { return {}; }
  virtual uint16_t cluster_tag() const = 0;
  virtual Load load_of(NodeId node) const = 0;
  // A member that is heard on every network and sees the quorum LUN: as well as ever.
  virtual bool sound(NodeId node) const = 0;

  // Sends the transaction through the locker. `done` is called once: committed, or refused for good with the
  // reason (it will not be ordered later). After `done` the host reads next_deadline() again.
  virtual void propose(const Transaction& transaction, std::string cause,
                       std::function<void(const Status&)> done) = 0;
  // Files that follow a resource (core/checkpoint). Do they allow it to start; are those it left behind
  // stored; and whether it runs now.
  virtual bool files_ready(const std::string&) { return true; }
  virtual std::string files_obstacle(const std::string&) { return {}; }  // why not, when it does not pass
  virtual bool take_files_failure(const std::string&) { return false; }  // true once for each failed restore
  virtual bool files_kept(const std::string&) { return true; }
  virtual void files_used(const std::string&, bool /*runs*/) {}
  virtual void files_lost(const std::string&) {}  // its group has another owner: what is here counts no more
  virtual void order(monitor::Order order) = 0;   // to the local resource monitor
  virtual void event(std::string kind, std::string object, std::string old_value, std::string new_value,
                     std::string cause) = 0;
};

}  // namespace holdfast::core
