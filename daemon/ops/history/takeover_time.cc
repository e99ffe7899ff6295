#include "ops/history/takeover_time.h"

#include <algorithm>

namespace holdfast::ops {
namespace {

Duration median_duration(std::vector<int64_t> all_us) {
  const auto middle = all_us.begin() + static_cast<ptrdiff_t>(all_us.size() / 2);
  std::nth_element(all_us.begin(), middle, all_us.end());
  return Duration::microseconds(*middle);
}

// Returns false for a resource failure and for a planned move.
bool is_loss_of_node(const Failover& f) {
  return !f.steps.empty() && f.steps.front().name == "detection";
}

}  // namespace

std::optional<TakeoverTime> expected_takeover(const std::string& group, const std::vector<Failover>& known,
                                              Duration until_start) {
  std::vector<int64_t> whole, starts;
  for (const auto& f : known) {
    if (f.group != group || f.ended_us == 0) continue;
    if (is_loss_of_node(f)) whole.push_back(f.ended_us - f.begun_us);
    const auto placed = std::find_if(f.steps.begin(), f.steps.end(),
                                     [](const Step& step) { return step.name == "placement"; });
    if (placed != f.steps.end()) starts.push_back(f.ended_us - placed->ended_us);
  }
  if (!whole.empty()) return TakeoverTime{median_duration(whole), whole.size(), 0};
  if (!starts.empty()) return TakeoverTime{until_start + median_duration(starts), 0, starts.size()};
  return std::nullopt;
}

}  // namespace holdfast::ops
