// Manages groups and resources. The scheduler on the locker chooses the owners, and each node's executor runs
// its groups. See docs/internals/protocols/failover.md.
#pragma once

#include <algorithm>

#include "core/failover/disk_names.h"
#include "core/failover/executor/executor.h"
#include "core/failover/placement/failover_host.h"
#include "core/failover/scheduler/group_scheduler.h"

namespace holdfast::core {

class FailoverManager {
 public:
  explicit FailoverManager(FailoverHost& host) : group_scheduler_(host), executor_(host), disks_(host) {}

  // Call when a view is installed, before recovery. `removed` has the nodes of `previous` whose incarnation
  // has ended. A node that has rejoined is also in `members`.
  void on_view(NodeSet previous, NodeSet removed, NodeSet members, Instant now);
  void on_ready(Instant now);  // Call when the database is current on all members.
  void on_committed(const std::vector<ChangeNotice>& notices, Instant now);
  void on_report(const monitor::Report& report, Instant now);
  void on_monitor_started(const MonitorStarted& started);
  void adopt(const monitor::Handover& handover, Instant now);
  bool on_probation() const { return executor_.on_probation(); }
  void on_monitor_died(const MonitorDied& death, Instant now);
  void on_left_swept(const LeftSwept& swept, Instant now);
  // This node was paused when it was removed, so the departure does not count towards a quarantine.
  void excuse_departure() { executor_.excuse_departure(); }
  // The monitors that should run in addition to the shared monitor.
  const std::set<std::string>& monitors() const { return executor_.monitors(); }
  // Force-stops all local resources. local_all_offline() reports the completion.
  void on_lost_membership(Instant now);
  // Postpones decisions to the next step.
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
  bool is_active(const std::string& group) const { return executor_.is_active(group); }
  const std::string& beside_owner() const { return executor_.beside_owner(); }
  std::vector<std::string> held() const { return executor_.held(); }
  void visit_states(const Executor::StateVisitor& visit) const { executor_.visit_states(visit); }
  uint64_t request_checks(const std::string& group) { return executor_.request_checks(group); }
  std::vector<std::pair<std::string, Space>> measured_space() const { return executor_.measured_space(); }
  Instant guard_until() const { return executor_.guard_until(); }
  ClusterContext context(Instant now) const { return group_scheduler_.context(now); }
  void on_time(Instant now);
  Instant next_deadline() const;
  void check_invariants() const { executor_.check_invariants(); }

 private:
  void pace(size_t groups, Instant now);

  GroupScheduler group_scheduler_;
  Executor executor_;
  DiskNames disks_;
  bool changed_ = false;
  Instant not_before_;  // The earliest next evaluation.
  Instant paid_until_;  // When the pauses for all past evaluations would end.
};

}  // namespace holdfast::core
