// During node maintenance, the resources keep running without holdfastd, and do not fail over. See
// docs/internals/protocols/maintenance.md.
//
// Invariants:
//   MNT1  Only a node's own committed update prolongs its lease, counted from before the proposal. Other
//         nodes count from when they learn of it.
//   MNT2  The update is removed only after the prolongation has ended: by the node when all its monitors
//         know, or by the locker when the time has passed on any clock.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "core/cluster/lease_enforcement.h"
#include "core/failover/placement/failover_host.h"
#include "model/state/nodes.h"

namespace holdfast::core {

class Maintenance {
 public:
  Maintenance(FailoverHost& host, const Membership& membership, LeaseEnforcement& authority)
      : host_(host), membership_(membership), lease_enforcement_(authority) {}

  // Call after a change of the node keys, the view, or the confirmations of monitors.
  void look_again() { look_at_ = Instant{1}; }
  void on_time(Instant now) {
    if (now >= look_at_) look(now);
  }
  Instant next_deadline() const { return look_at_; }

 private:
  struct Seen {
    uint64_t changes = 0, until_ms = 0;  // These identify the maintenance period.
    Instant over_at;
  };
  void look(Instant now);
  void look_at_own(Instant now);
  void look_at_other(const NodeRecord& node, Instant now);
  void change_own(uint64_t seconds, Instant now);
  void propose(Edit& edit, std::string cause, std::function<void()> committed = {});

  FailoverHost& host_;
  const Membership& membership_;
  LeaseEnforcement& lease_enforcement_;
  std::map<NodeId, Seen> seen_;     // The periods of other nodes.
  std::optional<uint64_t> served_;  // The `MaintenanceAsked` value that is in effect.
  bool proposing_ = false;
  Instant look_at_ = Instant::infinite();
};

}  // namespace holdfast::core
