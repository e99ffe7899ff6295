// FailoverManager: groups, resources and their moves. The locker's Director decides who owns a
// group; every node's Executor makes it true with its resource monitor. docs/protocols/failover.md. Pure.
#pragma once

#include <algorithm>

#include "core/failover/disk_names.h"
#include "core/failover/executor/executor.h"
#include "core/failover/placement/failover_host.h"
#include "core/failover/scheduler/director.h"

namespace holdfast::core {

class FailoverManager {
 public:
  explicit FailoverManager(FailoverHost& host) : director_(host), executor_(host), disks_(host) {}

  // Installed, not yet recovered. `removed`: of `previous`, whose life is over; who is back is a member, too.
  void on_view(NodeSet previous, NodeSet removed, NodeSet members, Instant now);
  void on_ready(Instant now);  // recovered: the database is current on all members
  void on_committed(const std::vector<ChangeNotice>& notices, Instant now);
  void on_report(const monitor::Report& report, Instant now);
  void on_monitor_started(const MonitorStarted& started);
  void adopt(const monitor::Handover& handover, Instant now);
  bool on_probation() const { return executor_.on_probation(); }
  void on_monitor_died(const MonitorDied& death, Instant now);
  void on_left_swept(const LeftSwept& swept);
  // This node stood still when it was removed: that does not count against it.
  void excuse_departure() { executor_.excuse_departure(); }
  // Names of the resource monitors that should run beside the shared one.
  const std::set<std::string>& monitors() const { return executor_.monitors(); }
  // This node leaves: everything local is ordered to end; local_all_offline() tells when it has.
  void on_lost_membership(Instant now);
  // This step has had work enough: decisions are made in the next.
  void defer(Instant now) { not_before_ = std::max(not_before_, now + Duration{1}); }
  void look_again();  // at all groups
  // While set, all local resources are stopped in order, whether or not updates can be committed.
  void set_stopping(bool stopping) {
    if (executor_.set_stopping(stopping)) look_again();
  }
  // True if no local resource runs or waits for its checkpointed files to be stored.
  bool all_stopped() const { return executor_.all_stopped(); }
  bool local_all_offline() const { return executor_.all_offline(); }
  bool owns_nothing() const { return executor_.owns_nothing(); }
  const std::string& beside_owner() const { return executor_.beside_owner(); }
  std::vector<std::string> held() const { return executor_.held(); }
  Instant guard_until() const { return executor_.guard_until(); }
  void on_time(Instant now);
  Instant next_deadline() const;
  void check_invariants() const { executor_.check_invariants(); }

 private:
  void pace(size_t groups, Instant now);

  Director director_;
  Executor executor_;
  DiskNames disks_;
  bool changed_ = false;
  Instant not_before_;  // the next look
  Instant paid_until_;  // the looks so far, had each been followed by its pause
};

}  // namespace holdfast::core
