// The services of the core for the failover manager. No function may call back into the manager, except that
// propose() may call `done` at any time.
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
  virtual bool is_locker() const = 0;   // True if the scheduler runs here.
  virtual bool ready() const = 0;       // True if the view is installed and recovered.
  virtual uint64_t wall_time_ms() const = 0;
  // Resources that are not disk-fenced must not start before this time, when the leases of removed nodes end.
  virtual Instant guard_until() const = 0;
  // True while the lease of this node is valid.
  virtual bool has_lease() const { return true; }
  // True if the node's heartbeats report that it failed to stop the resource. This is known before it joins.
  virtual bool reports_left(NodeId, const std::string& /*resource*/) const { return false; }
  // False while a group with AwaitReset must not start here (core/fencing/reset_promises.h).
  virtual bool has_reset_promise(const std::string& /*group*/) const { return true; }
  virtual Incarnation incarnation() const { return {}; }
  // Members that have not committed their Joins yet. Their flags and states describe an earlier incarnation.
  virtual NodeSet arriving() const { return {}; }
  virtual uint16_t cluster_tag() const = 0;
  virtual Load load_of(NodeId node) const = 0;
  // True for a member that is heard on every network and reaches the quorum LUN.
  virtual bool sound(NodeId node) const = 0;
  // When the member has joined, according to its heartbeats. Never, if they do not say.
  virtual Instant member_since(NodeId) const { return {}; }
  // True while no member reaches the quorum LUN, so that no update can be committed.
  virtual bool updates_stalled() const { return false; }
  virtual std::string quorum_device() const { return {}; }  // without secrets

  // Sends the transaction to the locker. `done` is called once, after the commit or a final refusal. The host
  // then reads next_deadline() again.
  virtual void propose(const Transaction& transaction, std::string cause,
                       std::function<void(const Status&)> done) = 0;
  // These connect a resource to its checkpointed files (core/checkpoint).
  virtual bool files_ready(const std::string&) { return true; }
  virtual std::string files_start_problem(const std::string&) {
    return {};
  }  // A lasting reason why the files are not ready.
  virtual bool take_files_failure(const std::string&) { return false; }  // true once for each failed restore
  virtual bool files_kept(const std::string&) { return true; }
  virtual void files_used(const std::string&, bool /*runs*/) {}
  virtual void files_lost(const std::string&) {
  }  // The group has another owner, so the local files are obsolete.
  virtual void order(monitor::Order order) = 0;  // Sends an order to the local resource monitor.
  virtual void event(std::string kind, std::string object, std::string old_value, std::string new_value,
                     std::string cause) = 0;
};

}  // namespace holdfast::core
