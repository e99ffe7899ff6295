#include "core/connectivity/damped_check.h"
#include <algorithm>
#include <utility>
#include "model/properties/bounds.h"

namespace holdfast::core {
namespace {

uint32_t total_severity(const DampedCheck::Findings& findings) {
  uint32_t sum = 0;
  for (const auto& finding : findings) sum += finding.severity;
  return sum;
}

// A finding without a severity is still worse than no finding.
std::pair<uint32_t, bool> rank_of(const DampedCheck::Findings& findings) {
  return {total_severity(findings), !findings.empty()};
}

}  // namespace

void DampedCheck::Streak::add(bool is_met, Instant now) {
  if (count_ == 0) since_ = now;
  count_ = is_met ? std::min(count_ + 1, connectivity_results_min) : 0;
}

bool DampedCheck::Streak::has_lasted(Duration time, Instant now) const {
  return count_ == connectivity_results_min && now - since_ >= time;
}

void DampedCheck::add_result(const Findings& found, Instant now) {
  recent_severity_ = std::min(last_severity_, total_severity(found));
  last_severity_ = total_severity(found);
  const bool is_worse = rank_of(found) > rank_of(findings_), is_better = rank_of(found) < rank_of(findings_);
  worse_.add(is_worse, now);
  better_.add(is_better, now);
  not_worse_.add(!is_worse, now);
  not_better_.add(!is_better, now);
  is_worsening_ = is_worse || (is_worsening_ && !not_worse_.has_lasted(connectivity_failed_after, now));
  is_recovering_ = is_better || (is_recovering_ && !not_better_.has_lasted(connectivity_failed_after, now));
  if (!is_worse && !is_better) {
    findings_ = found;
    return;
  }
  if (is_worse ? !worse_.has_lasted(connectivity_failed_after, now)
               : !better_.has_lasted(recovery_time_, now))
    return;
  if (is_better)
    recovered_at_ = now;
  else if (!has_recovered_lately(now))
    recovery_time_ = connectivity_recovery_min;
  else
    recovery_time_ = std::min(recovery_time_ * 2, connectivity_recovery_max);
  findings_ = found;
  worse_ = better_ = {};
  is_worsening_ = is_recovering_ = false;
}

uint32_t DampedCheck::severity() const {
  return total_severity(findings_);
}

bool DampedCheck::has_recovered_lately(Instant now) const {
  return !recovered_at_.is_never() && now - recovered_at_ < connectivity_flap_memory;
}

bool DampedCheck::is_idle(Instant now) const {
  return findings_.empty() && !is_worsening_ && !has_recovered_lately(now);
}

}  // namespace holdfast::core
