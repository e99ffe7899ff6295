#include "frontends/dbus/feed.h"

#include <gtest/gtest.h>

namespace holdfast::dbus {
namespace {

api::Event event(uint64_t boottime_ns, uint64_t number) {
  api::Event out;
  out.set_boottime_ns(boottime_ns);
  out.set_number(number);
  return out;
}

TEST(Position, GoesOnInTheHistoryOfTheSameLife) {
  const Position at{100, 7};
  EXPECT_TRUE(at.is_past(event(90, 6)));
  EXPECT_TRUE(at.is_past(event(100, 7)));
  EXPECT_FALSE(at.is_past(event(100, 8))) << "events of one step have one time";
  EXPECT_EQ(at.missed_before(event(100, 8)), 0u);
  EXPECT_EQ(at.missed_before(event(200, 1008)), 1000u) << "the service keeps a thousand";
}

TEST(Position, TakesANewLifeFromItsBeginning) {
  const Position at{100, 7};
  EXPECT_FALSE(at.is_past(event(200, 1)));
  EXPECT_EQ(at.missed_before(event(200, 1)), 0u);
  EXPECT_EQ(at.missed_before(event(200, 5)), 4u);
}

TEST(Position, BeginsWithWhatComes) {
  const Position at{100, 0};
  EXPECT_TRUE(at.is_past(event(99, 500)));
  EXPECT_EQ(at.missed_before(event(101, 501)), 0u);
}

}  // namespace
}  // namespace holdfast::dbus
