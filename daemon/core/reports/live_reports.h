// While the database cannot be updated, the members send each other the states of their resources. Only
// readers use them (core/status/live_view.h). Releases before 0.4 drop these reports and send none.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "core/failover/failover_manager.h"
#include "core/membership/membership.h"
#include "core/status/live_view.h"
#include "core/update/update_manager.h"

namespace holdfast::core {

class LiveReports {
 public:
  using Send = std::function<void(NodeSet to, wire::Peer& message)>;
  using DiskEvent = std::function<void(const std::string& disk, const char* value)>;
  LiveReports(NodeId self, const Membership& membership, const UpdateManager& updates,
              const FailoverManager& failover, Send send, DiskEvent disk_event)
      : self_(self),
        membership_(membership),
        updates_(updates),
        failover_(failover),
        send_(std::move(send)),
        disk_event_(std::move(disk_event)) {}

  // Call at each step, after the failover manager. Heartbeats cause enough steps, so there is no deadline.
  void on_time(bool takes_part, Instant now);
  void on_report(NodeId from, Incarnation incarnation, wire::LiveReport report, Instant now);
  LiveView view(Instant now) const;

 private:
  struct Received {
    Incarnation incarnation;
    Instant at;
    std::shared_ptr<const wire::LiveReport> report;
  };
  wire::LiveReport own_report() const;
  void follow_disks(NodeId node, const wire::LiveReport& report);

  const NodeId self_;
  const Membership& membership_;
  const UpdateManager& updates_;
  const FailoverManager& failover_;
  const Send send_;
  const DiskEvent disk_event_;
  std::map<NodeId, std::set<std::string>> silent_disks_;  // in the last report of each node
  Instant stalled_since_;                                 // never: updates can be committed
  Instant reports_until_, next_report_;
  std::map<NodeId, Received> received_;
};

}  // namespace holdfast::core
