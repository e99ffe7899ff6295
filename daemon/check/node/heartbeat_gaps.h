// Records the longest gap between the heartbeats of other members, for `holdfast cluster check`.
#pragma once

#include <deque>
#include <map>
#include <optional>

#include "base/ids.h"
#include "base/time/time.h"

namespace holdfast {

// Only the time in which this node hears another member counts as observed. Not thread-safe.
class HeartbeatGaps {
 public:
  static constexpr Duration period = Duration::seconds(int64_t{7} * 24 * 3600);
  struct Gap {
    NodeId from;
    Duration length;
  };

  // `are_members` is true if the sender and this node are in one view. A gap counts only if that is true for
  // both of its heartbeats, and the sender has not restarted.
  void on_heartbeat(NodeId from, Incarnation incarnation, bool are_members, Instant received_at);
  // Covers the last `period` of observed time, and up to an hour more.
  std::optional<Gap> longest() const;
  Duration observed() const { return observed_; }

 private:
  struct Heartbeat {
    Incarnation incarnation;
    Instant received_at;
  };
  struct Hour {
    int64_t number = 0;  // of observed time
    Gap longest;
  };
  void add(Gap gap, Instant end);

  std::map<NodeId, Heartbeat> last_;
  std::deque<Hour> hours_;
  Duration observed_;
  Instant observed_until_;
};

}  // namespace holdfast
