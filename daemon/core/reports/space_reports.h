// The members send each other the free space of their file systems. Only the status uses it.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "core/failover/failover_manager.h"
#include "core/membership/membership.h"
#include "proto/api.pb.h"

namespace holdfast::core {

class SpaceReports {
 public:
  using Send = std::function<void(NodeSet to, wire::Peer& message)>;
  SpaceReports(NodeId self, const Membership& membership, const FailoverManager& failover, Send send)
      : self_(self), membership_(membership), failover_(failover), send_(std::move(send)) {}

  // Heartbeats cause enough steps, so there is no deadline.
  void on_time(const Tree& tree, Instant now);
  void on_report(NodeId from, wire::SpaceReport report) { received_[from] = std::move(report); }
  // Adds a resource with its space for each file system whose owner has reported it.
  void fill(const Tree& tree, api::Status* status) const;

 private:
  wire::SpaceReport own_report() const;

  const NodeId self_;
  const Membership& membership_;
  const FailoverManager& failover_;
  const Send send_;
  Instant next_check_, repeat_at_;
  Epoch sent_in_;
  std::string sent_;
  std::map<NodeId, wire::SpaceReport> received_;
};

}  // namespace holdfast::core
