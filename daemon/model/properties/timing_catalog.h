// The bounds of bounds.h and lifetimes.h as a list, and what must hold between them: for static_asserts, for
// the property tests, and for docs/reference/TIMING.md, which is printed from it.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "model/properties/timing.h"

namespace holdfast::core {

// `formula` expresses `value` in milliseconds, with the letters of timing_properties and L = T + M. `where`
// lists the files that use or document the bound, separated by blanks. It is empty if the bound appears only
// in relations. Tests verify both fields.
struct Bound {
  std::string_view name;
  std::string_view formula;
  Duration (*value)(const Timing&);
  std::string_view protects;
  std::string_view where;
};
std::span<const Bound> timing_bounds();

// A time that is not configurable.
struct FixedTime {
  std::string_view name;
  Duration value;
  std::string_view protects;
  std::string_view where;
};
std::span<const FixedTime> fixed_times();

struct Relation {
  std::string_view text;
  std::string_view why;
  bool (*holds)(const Timing&);
};
// These relations are true for every legal setting.
std::span<const Relation> timing_relations();
// Relations between the fixed times.
std::span<const Relation> fixed_relations();
// These relations are true for the defaults, but not for every legal setting. A violation reduces
// availability, but not safety.
std::span<const Relation> timing_cautions();

// docs/reference/TIMING.md.
std::string timing_markdown();

// Calls `f` with the legal settings at the extremes of the ranges and rules. Each bound has its minimum and
// maximum among them, because it is a positively weighted sum of the settings, or a maximum of such sums.
template <typename F>
constexpr void each_legal_corner(F&& f) {
  const auto ms = [](int64_t n) { return Duration::milliseconds(n); };
  const Timing low = timing_least, high = timing_most;
  for (Duration interval : {low.heartbeat_interval, low.lease_margin, ms(500), high.heartbeat_interval})
    for (Duration margin : {low.lease_margin, interval, arbitration_allowance / 2, high.lease_margin})
      for (Duration timeout :
           {low.heartbeat_timeout, interval * 3, low.quorum_stall_max / 2 - margin,
            (low.quorum_stall_max - arbitration_allowance) / 2, high.quorum_stall_max / 2 - margin,
            (high.quorum_stall_max - arbitration_allowance) / 2})
        for (Duration stall : {low.quorum_stall_max, (timeout + margin) * 2,
                               timeout * 2 + arbitration_allowance, high.quorum_stall_max})
          for (Duration update : {low.update_timeout, timeout, high.update_timeout})
            for (Duration silence : {low.monitor_silence, interval * 6, high.monitor_silence}) {
              const Timing t{interval, timeout, margin, stall, update, silence};
              if (is_legal(t)) f(t);
            }
}

}  // namespace holdfast::core
