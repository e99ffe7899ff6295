#include "base/text/wwn.h"

#include <gtest/gtest.h>

namespace holdfast::disk {
namespace {

TEST(Wwn, EachSpellingGivesTheIdentity) {
  const std::string digits = "6001405a29669255cbad6c3a4a7f935e";
  for (const std::string prefix : {"", "naa.", "NAA.", "0x", "3", "wwn-0x", "scsi-3", "dm-uuid-mpath-3",
                                   "/dev/mapper/3", "/dev/disk/by-id/wwn-0x"})
    EXPECT_EQ(parse_wwn(prefix + digits), "naa." + digits) << prefix;
  EXPECT_EQ(parse_wwn("50:00:C5:00:A1:B2:C3:D4"), "naa.5000c500a1b2c3d4");
  EXPECT_EQ(parse_wwn("nvme-eui.0025385B71B07E2F"), "eui.0025385b71b07e2f");
  for (const auto& text : std::vector<std::string>{
           "", "/", "0x", "wwn-0x", "scsi-", "3", digits.substr(0, 31), "3" + digits.substr(0, 31),
           "wwn-0x" + digits + "-part1", "/dev/disk/by-uuid/" + digits})
    EXPECT_EQ(parse_wwn(text), "") << text;
}

TEST(Wwn, ASuffixNeedsSixDigitsAndOneMatch) {
  const std::string a = "naa.5000c500a1b2c3d4", b = "naa.5000c500a2b2c3d4", c = "eui.0025385b71b07e2f";
  const std::set<std::string> disks{a, b, c};
  EXPECT_EQ(match_disk("B07E2F", disks).value(), c);
  EXPECT_EQ(match_disk("0x0025385b71b07e2f", disks).value(), c);
  EXPECT_EQ(match_disk("07e2f", disks).error().code, ErrorCode::invalid_argument);
  EXPECT_EQ(match_disk("b2c3d4", disks).error().code, ErrorCode::invalid_argument);
  EXPECT_EQ(match_disk("002538", disks).error().code, ErrorCode::not_found);
  EXPECT_EQ(shortest_suffix(a, disks), "1b2c3d4");
  EXPECT_EQ(shortest_suffix(b, {a}), "");
}

TEST(Wwn, APastedWwnIsNormalizedOrRefused) {
  const std::string wwn = "naa.5000c500a1b2c3d4";
  for (const char* text :
       {"naa.5000c500a1b2c3d4 ", "\u00a0naa.5000c500a1b2c3d4\u200b\r\n", "NAA.0x5000C500A1B2C3D4",
        "naa.50:00:c5:00:a1:b2:c3:d4", "naa. 5000 c500 a1b2 c3d4"}) {
    EXPECT_EQ(normalize_disk_name(text).value_or(""), wwn) << text;
    EXPECT_EQ(match_disk(text, {wwn}).value_or(""), wwn) << text;
  }
  for (const char* text : {"naa.", "naa.5000c500a1b2c3d", "naa.5000c500a1b2c3dx", "naa.6001405…", "eui.0025"})
    EXPECT_FALSE(normalize_disk_name(text)) << text;
  for (const char* text : {"t10.ATA  Disk 1", "eui.0025385b71b07e2f00000001", "mpatha", "iscsi://h/t/0 ", ""})
    EXPECT_EQ(normalize_disk_name(text).value_or("refused"), text);
  EXPECT_EQ(normalize_disk_name(" /dev/sdb\t").value_or(""), "/dev/sdb");
}

}  // namespace
}  // namespace holdfast::disk
