#include "resources/common/mapped/volumes.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "resources/volume-group/lvm.h"

namespace holdfast::volumes {
namespace {

const std::string group = "iXuOSI8X4ZabcdEFGHijklMNOPqrst12";
const std::string volume = "AAAAAAaaaaBBBBbbbbCCCCccccDDDDDD";

TEST(Volumes, AreKnownByTheIdOfTheirGroup) {
  char name[] = "/tmp/holdfast-sys-XXXXXX";
  const std::string sys = mkdtemp(name);
  auto add = [&](const std::string& device, const std::string& uuid, const std::string& mapped) {
    std::filesystem::create_directories(sys + "/block/" + device + "/dm");
    std::ofstream(sys + "/block/" + device + "/dm/uuid") << uuid << "\n";
    std::ofstream(sys + "/block/" + device + "/dm/name") << mapped << "\n";
  };
  add("dm-1", "LVM-" + group + volume, "shop-data");
  add("dm-2", "LVM-" + group + volume + "-tpool", "shop-a");
  add("dm-3", "LVM-" + volume + group, "other-data");
  add("dm-4", "", "gate");
  std::filesystem::create_directories(sys + "/block/sda");
  add("dm-5", "CRYPT-LUKS2-1a-shop", "shop");
  add("dm-6", "CRYPT-LUKS2-1a-shop-report", "shop-report");
  EXPECT_EQ(active_volumes("CRYPT-LUKS2-1a-shop", sys).size(), 1U) << "the clone is another volume";
  auto active = active_volumes(lvm_prefix(group), sys);
  ASSERT_EQ(active.size(), 2u);
  EXPECT_EQ(active[0].name, "shop-a");
  EXPECT_EQ(active[1].id, volume);
  EXPECT_TRUE(active_volumes(lvm_prefix(""), sys).empty()) << "no id means no volume, not every one";
  std::filesystem::remove_all(sys);
}

TEST(Volumes, LvmsReportIsReadWhateverItWarnsOf) {
  auto read = parse_report(
      "  WARNING: Couldn't find device with uuid x.\n"
      "  "
      "LVM2_VG_UUID='iXuOSI-8X4Z-abcd-EFGH-ijkl-MNOP-qrst12'|LVM2_VG_MISSING_PV_COUNT='1'|LVM2_VG_SYSTEMID='"
      "n1'|"
      "LVM2_VG_LOCK_TYPE='none'|LVM2_VG_AUTOACTIVATION='enabled'|LVM2_LV_NAME='data'|LVM2_LV_UUID='AAAAAA-"
      "aaaa'\n"
      "  "
      "LVM2_VG_UUID='iXuOSI-8X4Z-abcd-EFGH-ijkl-MNOP-qrst12'|LVM2_VG_MISSING_PV_COUNT='1'|LVM2_VG_SYSTEMID='"
      "n1'|"
      "LVM2_VG_LOCK_TYPE=''|LVM2_VG_AUTOACTIVATION='enabled'|LVM2_LV_NAME='logs'|LVM2_LV_UUID='BBBBBB-bbbb'"
      "\n");
  ASSERT_TRUE(read) << read.error().text();
  EXPECT_EQ(read->id, plain_id("iXuOSI-8X4Z-abcd-EFGH-ijkl-MNOP-qrst12"));
  EXPECT_EQ(read->disks_missing, 1);
  EXPECT_EQ(read->system_id, "n1");
  EXPECT_EQ(read->lock_type, "");
  EXPECT_TRUE(read->activated_at_boot);
  ASSERT_EQ(read->volumes.size(), 2u);
  EXPECT_EQ(read->volumes[1].name, "logs");
  EXPECT_EQ(read->volumes[1].id, "BBBBBBbbbb");
}

TEST(Volumes, TwoGroupsOfOneNameAreRefused) {
  EXPECT_EQ(parse_report("LVM2_VG_UUID='a'\nLVM2_VG_UUID='b'\n").error().code, ErrorCode::conflict);
  EXPECT_EQ(parse_report("  Volume group not found\n").error().code, ErrorCode::not_found);
}

TEST(Volumes, AGroupsNameIsNeitherOptionNorPath) {
  EXPECT_TRUE(is_group_name("shop-1.a_b+c"));
  for (const char* bad : {"", "-x", ".", "..", "a/b", "a b", "a'b"}) EXPECT_FALSE(is_group_name(bad)) << bad;
}

}  // namespace
}  // namespace holdfast::volumes
