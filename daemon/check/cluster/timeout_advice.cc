// Compares HeartbeatTimeoutMs with the gaps between heartbeats that the nodes have seen.
#include <algorithm>
#include <utility>

#include "base/text/counted.h"
#include "check/cluster/check_node.h"
#include "holdfast/named.h"
#include "model/properties/timing.h"

namespace holdfast::ops {
namespace {

// A timeout is too short below twice the longest gap, and a suggestion has twice that margin.
constexpr uint64_t thin_factor = 2, suggested_factor = 4;

std::string settings_for(const core::Timing& present, uint64_t timeout_ms) {
  return core::settings_for_timeout(present, Duration::milliseconds(static_cast<int64_t>(timeout_ms)));
}

uint64_t suggested_timeout_ms(const core::Timing& present, uint64_t gap_ms) {
  constexpr uint64_t step_ms = 100;
  auto ms = std::clamp<uint64_t>((gap_ms * suggested_factor + step_ms - 1) / step_ms * step_ms,
                                 core::timing_least.heartbeat_timeout.ms(),
                                 core::timing_most.heartbeat_timeout.ms());
  // The other timing properties cannot follow the longest timeouts.
  while (std::cmp_greater(ms, present.heartbeat_timeout.ms()) && settings_for(present, ms).empty())
    ms -= step_ms;
  return ms;
}

std::string period_text(uint64_t ms) {
  const uint64_t minutes = ms / 60'000, hours = minutes / 60;
  if (hours >= 48) return counted(hours / 24, "day");
  if (hours >= 2) return counted(hours, "hour");
  return minutes >= 2 ? counted(minutes, "minute") : counted(ms / 1000, "second");
}

std::string sender_of(const api::Status& status) {
  for (const auto& node : status.nodes())
    if (node.id() == status.heartbeat_gap().node_id()) return node.name();
  return "an evicted node";
}

}  // namespace

void advise_on_timeout(const std::vector<CheckedNode>& nodes, CheckReport* report) {
  const CheckedNode* worst = nullptr;
  bool has_full_week = true;
  for (const CheckedNode& node : nodes) {
    const api::HeartbeatGap& gap = node.status.heartbeat_gap();
    has_full_week = has_full_week && node.takes_part() && gap.is_full_week();
    if (node.takes_part() && node.status.has_heartbeat_gap() &&
        (worst == nullptr || gap.gap_ms() > worst->status.heartbeat_gap().gap_ms()))
      worst = &node;
  }
  if (worst == nullptr) return;
  const api::HeartbeatGap& gap = worst->status.heartbeat_gap();
  report->remarks.push_back(fmt::format(
      "The longest gap between heartbeats was {} ms, from {} to {}, in the last {}. The timeout is {} ms",
      gap.gap_ms(), sender_of(worst->status), worst->name, period_text(gap.observed_ms()), gap.timeout_ms()));
  core::Timing present;
  for (const auto& timing : core::timing_properties)
    if (const auto* property =
            client::find_named(worst->status.cluster_properties(), std::string(timing.name)))
      present.*timing.member = Duration::milliseconds(to_number<int64_t>(property->value()).value_or(0));
  present.heartbeat_timeout = Duration::milliseconds(static_cast<int64_t>(gap.timeout_ms()));
  const uint64_t suggested = suggested_timeout_ms(present, gap.gap_ms());
  const std::string settings = settings_for(present, suggested);
  if (settings.empty()) return;
  const std::string command = "holdfast cluster set " + settings;
  if (gap.gap_ms() * thin_factor > gap.timeout_ms() && suggested > gap.timeout_ms())
    report->remarks.push_back(
        "The margin is thin, so a healthy node could be removed. Find the cause of the gap, or run: " +
        command);
  else if (has_full_week && suggested * 4 <= gap.timeout_ms() * 3)  // a smaller gain is not worth a change
    report->remarks.push_back(
        fmt::format("The margin was wide for a week. To fail over {} ms sooner, run: {}",
                    gap.timeout_ms() - suggested, command));
}

}  // namespace holdfast::ops
