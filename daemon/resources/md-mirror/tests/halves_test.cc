#include "resources/md-mirror/halves.h"

#include <gtest/gtest.h>

namespace holdfast::mirror {
namespace {

enum class Kind : uint8_t { mirrored, alone, rebuilding, blank };

Half half(const std::string& name, Kind kind, uint64_t events = 10) {
  Half made{name, "naa." + name, "/dev/" + name, {}};
  if (kind != Kind::blank)
    made.superblock = Superblock{.uuid = "1:2:3:4",
                                 .name = "m",
                                 .events = events,
                                 .supported = true,
                                 .complete = kind != Kind::rebuilding,
                                 .alone = kind == Kind::alone};
  return made;
}

std::string started(const std::vector<Half>& halves, const MirrorRecord& record = {}) {
  const auto chosen = plan_start("m", halves, MirrorRecord::parse(record.text()), "", true);
  if (!chosen) return "refused";
  std::string names;
  for (const Half& one : chosen->halves) names += one.resource;
  return names;
}

TEST(Halves, OneHalfStartsOnlyIfItIsTheRecordedSurvivor) {
  for (const Kind kind : {Kind::mirrored, Kind::alone}) {
    EXPECT_EQ(started({half("a", kind)}), "refused");
    EXPECT_EQ(started({half("a", kind)}, {.survivor = "naa.b"}), "refused");
    EXPECT_EQ(started({half("a", kind)}, {.forced = "naa.a"}), "refused");
    EXPECT_EQ(started({half("a", kind)}, {.survivor = "naa.A"}), "a");
  }
  EXPECT_EQ(started({}), "refused");
  for (const Kind kind : {Kind::rebuilding, Kind::blank})
    EXPECT_EQ(started({half("a", kind)}, {.survivor = "naa.a", .forced = "naa.a"}), "refused");
}

TEST(Halves, TheSurvivorStartsAloneAlthoughTheOtherHalfLooksClean) {
  EXPECT_EQ(started({half("a", Kind::mirrored), half("b", Kind::mirrored)}, {.survivor = "naa.b"}), "b");
}

TEST(Halves, WithBothDisksTheSuperblocksDecide) {
  EXPECT_EQ(started({half("a", Kind::mirrored), half("b", Kind::mirrored, 11)}), "ab");
  EXPECT_EQ(started({half("a", Kind::mirrored), half("b", Kind::alone, 11)}), "b");
  EXPECT_EQ(started({half("a", Kind::mirrored, 12), half("b", Kind::mirrored)}), "a");
  EXPECT_EQ(started({half("a", Kind::rebuilding), half("b", Kind::mirrored)}), "b");
  EXPECT_EQ(started({half("a", Kind::blank), half("b", Kind::alone)}), "b");
  EXPECT_EQ(started({half("a", Kind::blank), half("b", Kind::mirrored)}), "refused");
}

TEST(Halves, ContradictionsNeedAnAdministrator) {
  const std::vector split = {half("a", Kind::alone, 50), half("b", Kind::alone)};
  EXPECT_EQ(started(split), "refused");
  EXPECT_EQ(started(split, {.survivor = "naa.b"}), "refused");
  EXPECT_EQ(started(split, {.survivor = "naa.b", .forced = "naa.b"}), "b");
  EXPECT_EQ(started(split, {.forced = "naa.b"}), "b");
  EXPECT_EQ(started({half("a", Kind::alone), half("b", Kind::mirrored, 50)}), "refused") << "a is a snapshot";
  Half foreign = half("b", Kind::mirrored);
  foreign.superblock->uuid = "5:6:7:8";
  EXPECT_EQ(started({half("a", Kind::mirrored), foreign}), "refused");
}

TEST(Halves, AForcedHalfLosesOnceItsCopyHasRunAlone) {
  EXPECT_EQ(started({half("a", Kind::mirrored), half("b", Kind::alone, 11)}, {.forced = "naa.a"}), "b");
}

TEST(Halves, ACurrentHalfStartsAloneAndOverrulesTheOther) {
  const MirrorRecord both{.synced = {"naa.a", "naa.b"}, .current = {"naa.a", "naa.b"}};
  const MirrorRecord next = plan_start("m", {half("b", Kind::mirrored)}, both, "", true).value().record;
  EXPECT_EQ(next.text(), "survivor=naa.b|forced=naa.b|serial=|current=naa.b");
  EXPECT_EQ(started({half("a", Kind::alone, 50), half("b", Kind::alone)}, next), "b");
  EXPECT_EQ(started({half("a", Kind::alone, 50)}, next), "refused");
  EXPECT_TRUE(plan_start("m", {half("b", Kind::mirrored)}, both, "", false).value().record.current.empty());
}

TEST(Halves, BadBlocksDecideOnlyBetweenEqualHalves) {
  Half damaged = half("a", Kind::mirrored);
  damaged.superblock->bad_blocks = true;
  EXPECT_EQ(started({damaged}, {.current = {"naa.a", "naa.b"}}), "refused");
  EXPECT_EQ(started({damaged, half("b", Kind::mirrored)}), "b");
  EXPECT_EQ(started({damaged, half("b", Kind::mirrored)}, {.current = {"naa.a"}}), "refused");
  damaged.superblock->alone = true;
  EXPECT_EQ(started({damaged, half("b", Kind::mirrored)}), "a");
}

TEST(Halves, ASnapshotOfAHalfIsNotEqualToTheOtherHalf) {
  EXPECT_EQ(started({half("c", Kind::mirrored), half("b", Kind::mirrored)}, {.synced = {"naa.a", "naa.b"}}),
            "b");
}

TEST(Halves, TheOldDiskOfAReplacedHalfDoesNotWin) {
  EXPECT_EQ(started({half("a", Kind::alone, 50), half("b", Kind::mirrored, 50)}), "a");
  EXPECT_EQ(started({half("a", Kind::alone, 50), half("b", Kind::mirrored)}, {.synced = {"naa.b", "naa.c"}}),
            "refused");
  Half foreign = half("a", Kind::alone, 50);
  foreign.superblock->uuid = "5:6:7:8";
  EXPECT_EQ(started({foreign, half("b", Kind::mirrored)}), "refused");
}

TEST(Halves, AHalfThatWasDroppedWithoutARecordGetsAFullCopy) {
  const std::vector halves = {half("a", Kind::alone, 12), half("b", Kind::mirrored)};
  MirrorRecord record{.synced = {"naa.a", "naa.b"}};
  EXPECT_TRUE(plan_start("m", halves, record, "", true).value().record.synced.empty());
  record.survivor = "naa.a";
  EXPECT_EQ(plan_start("m", halves, record, "", true).value().record.synced, record.synced);
}

TEST(Halves, AfterACrashOnlyTheSourceOfTheResyncIsCurrent) {
  std::vector halves = {half("a", Kind::mirrored), half("b", Kind::mirrored)};
  halves[0].superblock->slot = 1;
  const auto current = [&] {
    return join(plan_start("m", halves, {}, "", true).value().record.current, " ");
  };
  EXPECT_EQ(current(), "naa.b");
  for (Half& one : halves) one.superblock->clean = true;
  EXPECT_EQ(current(), "naa.a naa.b");
}

TEST(Halves, ARequestNeedsACompleteHalf) {
  const std::vector halves = {half("a", Kind::rebuilding), half("b", Kind::mirrored)};
  EXPECT_FALSE(plan_start("m", halves, {}, "a", true));
  EXPECT_FALSE(plan_start("m", halves, {}, "c", true));
  EXPECT_EQ(plan_start("m", halves, {.survivor = "naa.a"}, "b", true).value().record.forced, "naa.b");
}

TEST(Halves, TheBitmapIsTrustedOnlyForAHalfThatFellBehind) {
  const MirrorRecord synced = MirrorRecord::parse(MirrorRecord{.synced = {"naa.a", "naa.b"}}.text());
  EXPECT_FALSE(needs_full_copy(half("a", Kind::mirrored), synced));
  EXPECT_TRUE(needs_full_copy(half("a", Kind::mirrored), {})) << "another disk got a copy in between";
  EXPECT_TRUE(needs_full_copy(half("c", Kind::mirrored), synced));
  EXPECT_TRUE(needs_full_copy(half("a", Kind::mirrored), {.forced = "naa.b", .synced = synced.synced}));
  for (const Kind kind : {Kind::alone, Kind::blank, Kind::rebuilding})
    EXPECT_TRUE(needs_full_copy(half("a", kind), synced));
}

TEST(Halves, TheOutputOfMdadmIsParsed) {
  const std::string examined = R"(/dev/dm-1:
        Version : 1.2
     Array UUID : 0e5c1a2b:11111111:22222222:33333333
           Name : n1:shop  (local to host n1)
     Raid Level : raid1
   Raid Devices : 2
  Bad Block Log : 512 entries available at offset 16 sectors - bad blocks present.
       Checksum : 5d1c9f0a - correct
         Events : 27

   Device Role : Active device 1
   Array State : .A ('A' == active, '.' == missing, 'R' == replacing)
)";
  const auto superblock = parse_superblock(examined);
  ASSERT_TRUE(superblock);
  EXPECT_EQ(superblock->name, "shop");
  EXPECT_EQ(superblock->events, 27U);
  EXPECT_TRUE(superblock->supported && superblock->complete && superblock->alone && superblock->bad_blocks);
  EXPECT_FALSE(parse_superblock(examined + "Recovery Offset : 0 sectors\n")->complete);
  EXPECT_FALSE(parse_superblock("mdadm: No md superblock detected on /dev/dm-1.\n"));
}

}  // namespace
}  // namespace holdfast::mirror
