// Computes local time from a POSIX rule such as "CET-1CEST,M3.5.0,M10.5.0/3" (POSIX.1-2017, 8.3 "TZ", with
// the extended hours of RFC 8536). All nodes must interpret configured hours in the cluster's time zone, so
// this code avoids the C library, whose zones depend on the machine. Each file in /usr/share/zoneinfo ends
// with such a rule.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/error.h"

namespace holdfast::core {

// The names in FailbackDays, indexed by LocalTime::weekday.
inline constexpr std::string_view day_names[] = {"sun", "mon", "tue", "wed", "thu", "fri", "sat"};

struct LocalTime {
  unsigned weekday = 0;  // 0 is Sunday
  unsigned hour = 0;
  unsigned minute = 0;
};

class TimeZone {
 public:
  TimeZone() = default;  // UTC
  // An empty rule means UTC. Fails with `invalid_argument` for a malformed rule.
  static Result<TimeZone> parse(std::string_view rule);

  LocalTime at(uint64_t wall_ms) const;

 private:
  struct Change {                 // a yearly clock change
    unsigned month = 0;           // "Mm.w.d": 1 to 12; 0: `day` counts from New Year
    unsigned week = 0;            // 1 to 5, 5 is the last
    unsigned day = 0;             // of the week, or of the year
    bool skips_leap_day = false;  // "Jn"
    int64_t seconds = 7200;       // after midnight, by the clock before the change
  };
  class Reader;
  static int64_t when(const Change& change, int64_t year);  // seconds since 1970, as if it were UTC

  int64_t standard_ = 0, summer_ = 0;  // seconds east of Greenwich
  bool changes_ = false;
  Change begins_, ends_;  // summer time
};

// Returns a text such as "tue 10:15". Uses UTC if the rule is invalid.
std::string day_and_time(std::string_view rule, uint64_t wall_ms);

}  // namespace holdfast::core
