// The configurable timing properties, from which bounds.h derives all other times. They are stored in the
// database, so all nodes use the same values.
#pragma once

#include "base/time/lifetimes.h"
#include "base/time/time.h"

namespace holdfast::core {

// The initializers are the defaults of the properties.
struct Timing {
  Duration heartbeat_interval = Duration::milliseconds(100);  // HeartbeatIntervalMs
  Duration heartbeat_timeout = Duration::milliseconds(1000);  // HeartbeatTimeoutMs
  Duration lease_margin = Duration::milliseconds(300);        // LeaseMarginMs
  Duration quorum_stall_max = Duration::milliseconds(20000);  // QuorumStallMaxMs
  Duration update_timeout = Duration::milliseconds(5000);     // UpdateTimeoutMs
  Duration monitor_silence = monitor_silence_default;         // MonitorSilenceMs
  constexpr bool operator==(const Timing&) const = default;
};

// The range of each property by itself; the rules of timing.h say which combinations are legal.
inline constexpr Timing timing_least{Duration::milliseconds(20),  Duration::milliseconds(150),
                                     Duration::milliseconds(50),  Duration::milliseconds(2000),
                                     Duration::milliseconds(500), Duration::milliseconds(500)};
inline constexpr Timing timing_most{Duration::milliseconds(2000),  Duration::milliseconds(30000),
                                    Duration::milliseconds(5000),  Duration::milliseconds(60000),
                                    Duration::milliseconds(60000), Duration::milliseconds(30000)};

}  // namespace holdfast::core
