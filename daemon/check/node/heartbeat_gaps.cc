#include "check/node/heartbeat_gaps.h"

#include <algorithm>
#include <utility>

namespace holdfast {

void HeartbeatGaps::on_heartbeat(NodeId from, Incarnation incarnation, bool are_members,
                                 Instant received_at) {
  if (!are_members) {
    last_.erase(from);
    return;
  }
  const Heartbeat before = std::exchange(last_[from], {incarnation, received_at});
  if (!before.received_at.is_never() && before.incarnation == incarnation)
    add({from, received_at - before.received_at}, received_at);
}

void HeartbeatGaps::add(Gap gap, Instant end) {
  constexpr Duration hour = Duration::seconds(3600);
  // The gaps of several senders overlap.
  observed_ = observed_ + std::min(gap.length, end - std::exchange(observed_until_, end));
  const int64_t number = observed_.ns / hour.ns;
  if (hours_.empty() || hours_.back().number != number) hours_.push_back({number, gap});
  if (gap.length > hours_.back().longest.length) hours_.back().longest = gap;
  while (number - hours_.front().number > period.ns / hour.ns) hours_.pop_front();
}

std::optional<HeartbeatGaps::Gap> HeartbeatGaps::longest() const {
  if (hours_.empty()) return std::nullopt;
  return std::ranges::max_element(hours_, {}, [](const Hour& hour) { return hour.longest.length; })->longest;
}

}  // namespace holdfast
