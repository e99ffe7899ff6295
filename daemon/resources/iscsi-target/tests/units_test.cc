#include "resources/iscsi-target/units.h"

#include <gtest/gtest.h>

namespace holdfast::lio {
namespace {

constexpr const char* name = "iqn.2026-12.com.example:shop";

TEST(Units, KeepTheirSerialWhereverTheyAreServed) {
  auto here = parse_units({"0=/dev/sdb", "7=/dev/shop/a"}, name);
  auto there = parse_units({"7=/dev/shop/a", "0=/dev/sdq"}, name);
  ASSERT_TRUE(here && there);
  EXPECT_EQ((*here)[0].serial, (*there)[1].serial);
  EXPECT_EQ((*here)[0].serial.size(), 32U);
  EXPECT_NE((*here)[0].serial, (*here)[1].serial);
  EXPECT_NE((*here)[0].serial, (*parse_units({"0=/dev/sdb"}, "iqn.2026-12.com.example:other"))[0].serial);
  EXPECT_EQ((*here)[1].device, "/dev/shop/a");
}

TEST(Units, WhatIsNone) {
  for (const char* bad :
       {"", "/dev/sdb", "=/dev/sdb", "x=/dev/sdb", "256=/dev/sdb", "-1=/dev/sdb", "0000=/dev/sdb"})
    EXPECT_FALSE(parse_units({bad}, name)) << bad;
  EXPECT_FALSE(parse_units({"1=/dev/sdb", "01=/dev/sdc"}, name));
}

TEST(Units, OnlyPlainWordsGoOn) {
  const Target good{name, {}, {{0, "/dev/shop/a", "0"}}, {"iqn.1993-08.org.debian:01:ab"}, ""};
  EXPECT_TRUE(check_words(good));
  for (const char* bad : {"shop", "iqn.2026-12.com.example:a b", "iqn.x/../y", "iqn.*", "iqn.ABC"}) {
    Target target = good;
    target.name = bad;
    EXPECT_FALSE(check_words(target)) << bad;
    target = good;
    target.initiators = {"*", bad};
    EXPECT_FALSE(check_words(target)) << bad;
  }
  for (const char* bad : {"", "sdb", "/dev/a b", "/dev/*", "/dev/a,b=c"}) {
    Target target = good;
    target.units[0].device = bad;
    EXPECT_FALSE(check_words(target)) << bad;
  }
  Target anybody = good;
  anybody.initiators = {"*"};
  EXPECT_TRUE(check_words(anybody));
}

TEST(Units, Portals) {
  EXPECT_EQ(portal("192.0.2.1", 3260), "192.0.2.1:3260");
  EXPECT_EQ(portal("2001:db8::1", 860), "[2001:db8::1]:860");
}

}  // namespace
}  // namespace holdfast::lio
