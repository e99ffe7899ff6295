#include "core/failover/failover_manager.h"

#include <algorithm>

namespace holdfast::core {

void FailoverManager::on_view(NodeSet previous, NodeSet removed, NodeSet members, Instant now) {
  group_scheduler_.on_view(previous, removed, members, now);
  executor_.reset_proposals();
  executor_.look_again();
  disks_.look_again();
}

void FailoverManager::on_ready(Instant) {
  group_scheduler_.on_ready();
  disks_.look_again();
  look_again();
}

void FailoverManager::look_again() {
  group_scheduler_.look_again();
  executor_.look_again();
  changed_ = true;
}

void FailoverManager::adopt(const monitor::Handover& handover, Instant now) {
  executor_.adopt(handover, now);
  executor_.look_again();
}

void FailoverManager::on_committed(const std::vector<ChangeNotice>& notices, Instant now) {
  const auto of_applications = [](const ChangeNotice& notice) { return is_application_key(notice.key); };
  if (!notices.empty() && std::all_of(notices.begin(), notices.end(), of_applications)) return;
  group_scheduler_.on_committed(notices, now);
  executor_.on_committed(notices);
  disks_.on_committed(notices);
  changed_ = true;
}

void FailoverManager::on_report(const monitor::Report& report, Instant now) {
  executor_.on_report(report, now);
}

void FailoverManager::on_monitor_started(const MonitorStarted& started) {
  executor_.monitor_started(started);
  look_again();
}

void FailoverManager::on_monitor_died(const MonitorDied& death, Instant now) {
  executor_.monitor_died(death, now);
  look_again();
}

void FailoverManager::on_left_swept(const LeftSwept& swept, Instant now) {
  executor_.left_swept(swept, now);
  look_again();
}

void FailoverManager::on_lost_membership(Instant now) {
  executor_.terminate_all(now);
}

// Decisions are made once per step, after all of its events.
void FailoverManager::on_time(Instant now) {
  if (!changed_ && !executor_.got_lease() &&
      now < std::min(group_scheduler_.next_deadline(), executor_.next_deadline())) {
    if (executor_.has_reports()) executor_.evaluate_reported(now);
    return;
  }
  if (now < not_before_) return;
  changed_ = false;
  disks_.evaluate();
  const size_t directed = group_scheduler_.evaluate(now);
  pace(std::max(directed, executor_.evaluate(now)), now);
}

// When hundreds of groups move, a pause lets one evaluation serve many changes. A single move is not delayed.
void FailoverManager::pace(size_t groups, Instant now) {
  constexpr size_t groups_min = 32, groups_max = 500;
  constexpr int64_t in_a_row = 8;
  if (groups < groups_min) return;
  const Duration pause = Duration::microseconds(300) * static_cast<int64_t>(std::min(groups, groups_max));
  paid_until_ = std::max(paid_until_, now) + pause;
  not_before_ = paid_until_ - pause * in_a_row;
}

Instant FailoverManager::next_deadline() const {
  const bool due = changed_ || executor_.has_reports() || executor_.got_lease();
  return std::max(not_before_,
                  due ? Instant{1} : std::min(group_scheduler_.next_deadline(), executor_.next_deadline()));
}

}  // namespace holdfast::core
