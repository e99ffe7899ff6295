// Default times that holdfastd, the resource monitor and the plug-ins share. docs/reference/TIMING.md lists
// them, and model/properties/timing_catalog.cc checks their relations.
#pragma once

#include "base/time/time.h"

namespace holdfast {

// A monitor stops all resources when holdfastd is silent for this time (MonitorSilenceMs).
inline constexpr Duration monitor_silence_default = Duration::milliseconds(2000);

// ip-address: the kernel removes an address that was not refreshed for this time (ValidLifetime) ...
inline constexpr Duration address_lifetime_default = Duration::seconds(2);
// The maximum delay of that removal. The kernel checks once a second, by a clock that may run 10% slow
// (base/time/clock.h).
inline constexpr Duration address_lifetime_slack =
    Duration::seconds(1) + (address_lifetime_default + Duration::seconds(1)) / 9;
// RefreshInterval is a quarter of the lifetime, so the address survives one late refresh. This upper limit
// ensures that a missing address is detected quickly even with a long lifetime.
inline constexpr Duration address_refresh_max = Duration::milliseconds(500);
constexpr Duration address_refresh(Duration lifetime) {
  return lifetime / 4 < address_refresh_max ? lifetime / 4 : address_refresh_max;
}
// Duplicate detection (ProbeCount, ProbeInterval). RFC 5227 waits 1 to 2 s between probes, for slow switches.
// On a cluster's network, whose ports forward already, an owner answers within a millisecond.
inline constexpr int address_probe_count = 3;
inline constexpr Duration address_probe_interval = Duration::milliseconds(15);
// Maximum wait for another host to release an address (AwaitConflict).
inline constexpr Duration address_conflict_wait = Duration::milliseconds(3500);

// Maximum delay between connection attempts. A starting node may wait this long, because only the lower id of
// a pair connects.
inline constexpr Duration redial_max = Duration::seconds(1);

// A force-stop should take a second. After this time, the monitor reports that the resource failed to stop.
inline constexpr Duration terminate_max = Duration::seconds(10);
// A monitor exits if it receives no Hello within this time.
inline constexpr Duration hello_max = Duration::seconds(10);
// holdfastd kills a monitor whose main loop is unresponsive for this time, because that loop enforces leases
// and timeouts.
inline constexpr Duration monitor_answer_max = Duration::seconds(10);

// The monitor stops resources in reverse start order. Each resource gets `stage` before the next stop begins.
// After `ladder`, all remaining stops begin. After `end`, the monitor exits with a status that reports failed
// stops.
struct EndingLimits {
  Duration stage, ladder, end;
};
inline constexpr EndingLimits ending_lost{Duration::milliseconds(400), Duration::milliseconds(1200),
                                          Duration::seconds(4)};
inline constexpr EndingLimits ending_orderly{Duration::seconds(5), Duration::seconds(20),
                                             Duration::seconds(30)};
// The cleanup before a new incarnation waits this long for a monitor that is still exiting.
inline constexpr Duration sweep_wait_max = Duration::seconds(5);
// During maintenance, a monitor that does not hand over its resources within this time is cleaned up.
inline constexpr Duration handover_max = Duration::seconds(5);

}  // namespace holdfast
