// Maintenance of a node: for a time that all nodes know its resources run on whatever becomes of its service,
// and nobody takes its groups over. docs/protocols/maintenance.md. Pure. Invariants:
//   R1  the authority of a node is prolonged only by an update of its own that is committed, and counts from
//       before it proposed that. The others count from when they learn of it.
//   R2  the update is taken back only when that authority is over: by the node, when each of its monitors
//       knows; by the locker, when the time has passed however the clocks run.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "core/cluster/authority.h"
#include "core/failover/placement/failover_host.h"
#include "model/state/nodes.h"

namespace holdfast::core {

class Maintenance {
 public:
  Maintenance(FailoverHost& host, const Membership& membership, Authority& authority)
      : host_(host), membership_(membership), authority_(authority) {}

  // The nodes in the database, the view, or what monitors have confirmed are others.
  void look_again() { look_at_ = Instant{1}; }
  void on_time(Instant now) {
    if (now >= look_at_) look(now);
  }
  Instant next_deadline() const { return look_at_; }

 private:
  struct Seen {
    uint64_t changes = 0, until_ms = 0;  // which one it is
    Instant over_at;
  };
  void look(Instant now);
  void look_at_own(Instant now);
  void look_at_other(const NodeRecord& node, Instant now);
  void change_own(uint64_t seconds, Instant now);
  void propose(Edit& edit, std::string cause, std::function<void()> committed = {});

  FailoverHost& host_;
  const Membership& membership_;
  Authority& authority_;
  std::map<NodeId, Seen> seen_;     // of other nodes
  std::optional<uint64_t> served_;  // the `MaintenanceAsked` of this node that is in force
  bool proposing_ = false;
  Instant look_at_ = Instant::infinite();
};

}  // namespace holdfast::core
