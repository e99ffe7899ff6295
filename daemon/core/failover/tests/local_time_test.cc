// Local time against the C library, which knows the same rules.
#include "model/time/local_time.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <ctime>

#include "base/tests/random.h"

namespace holdfast::core {
namespace {

TEST(LocalTime, AgreesWithTheLibrary) {
  const char* const rules[] = {
      "UTC0",
      "CET-1CEST,M3.5.0,M10.5.0/3",            // Berlin
      "EST5EDT,M3.2.0,M11.1.0",                // New York
      "AEST-10AEDT,M10.1.0,M4.1.0/3",          // Sydney: summer over New Year
      "<+0545>-5:45",                          // Kathmandu
      "<-02>2<-01>,M3.5.0/-1,M10.5.0/0",       // Nuuk: a change on the day before
      "<+1030>-10:30<+11>-11,M10.1.0,M4.1.0",  // Lord Howe: half an hour
      "IST-1GMT0,M10.5.0,M3.5.0/1",            // Dublin: winter is the exception
      "XXX3YYY,J60/0,J300",                    // days of the year, without and
      "XXX-3YYY,59,300/25:30:10",              // with the leap day
      "<-03>3<-02>,M3.5.0/-2,M10.5.0/-1",
  };
  Random random(3);
  for (const char* rule : rules) {
    auto zone = TimeZone::parse(rule);
    ASSERT_TRUE(zone) << rule << ": " << zone.error().text();
    setenv("TZ", rule, 1);
    tzset();
    for (int i = 0; i < 20'000; ++i) {
      const auto at = static_cast<time_t>(random.below(4'000'000'000));  // to 2096
      tm expected{};
      localtime_r(&at, &expected);
      const LocalTime got = zone->at(static_cast<uint64_t>(at) * 1000 + 999);
      ASSERT_EQ(std::tuple(got.weekday, got.hour, got.minute),
                std::tuple(static_cast<unsigned>(expected.tm_wday), static_cast<unsigned>(expected.tm_hour),
                           static_cast<unsigned>(expected.tm_min)))
          << rule << " at " << at;
    }
  }
  unsetenv("TZ");
  tzset();
}

TEST(LocalTime, NonsenseIsRefusedWithTheCharacter) {
  for (const char* rule :
       {"CET", "C1", "CET-1CEST", "CET-1CEST,M13.5.0,M10.5.0", "CET-1CEST,M3.5.0", "CET-25",
        "CET-1CEST,M3.5.0,M10.5.0/3x", "Europe/Berlin", "<+03", "CET-1CEST,M3.5.7,M1.1.1"}) {
    auto zone = TimeZone::parse(rule);
    ASSERT_FALSE(zone) << rule;
    EXPECT_NE(zone.error().text().find("at character"), std::string::npos) << zone.error().text();
  }
  EXPECT_EQ(TimeZone::parse("")->at(1000 * 3600 * 5).hour, 5u);
  TimeZone().at(UINT64_MAX);  // An absurd time must not crash.
}

}  // namespace
}  // namespace holdfast::core
