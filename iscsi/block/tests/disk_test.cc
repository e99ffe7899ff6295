#include "iscsi/block/disk.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "base/disk_identity.h"
#include "base/process/process.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/block/multipath.h"
#include "iscsi/block/partitions.h"
#include "kmod/user/gate.h"

namespace holdfast::disk {
namespace {

// A copy of what /sys shows: two paths to one disk, and another disk.
class FakeSys : public ::testing::Test {
 protected:
  void SetUp() override {
    char name[] = "/tmp/holdfast-sys-XXXXXX";
    sys_ = mkdtemp(name);
    add("sda", "naa.6001");
    add("sdc", "naa.6001");
    add("sdb", "naa.6002");
    add("nvme0n1", "naa.6001");
  }
  void TearDown() override { std::filesystem::remove_all(sys_); }
  void add(const std::string& disk, const std::string& identity) {
    std::filesystem::create_directories(sys_ + "/block/" + disk + "/device");
    std::filesystem::create_directories(sys_ + "/block/" + disk + "/holders");
    std::ofstream(sys_ + "/block/" + disk + "/device/wwid") << identity << "\n";
    std::ofstream(sys_ + "/block/" + disk + "/device/state") << "running\n";
  }
  std::string sys_;
};

TEST_F(FakeSys, ANewDiskAwaitsItsMapOnlyIfMultipathdKnowsIt) {
  for (const char* directory : {"/dev", "/run", "/etc/multipath"})
    std::filesystem::create_directories(sys_ + directory);
  std::ofstream(sys_ + "/dev/sda") << "";
  std::ofstream(sys_ + "/dev/sdb") << "";
  std::ofstream(sys_ + "/etc/multipath/wwids") << "# Valid WWIDs:\n/36001/\n";
  Device device = find_device("naa.6001", sys_).value();
  EXPECT_FALSE(awaits_multipath(device, sys_)) << "multipathd does not run";
  std::ofstream(sys_ + "/run/multipathd.pid") << "1";
  EXPECT_TRUE(awaits_multipath(device, sys_));
  EXPECT_FALSE(awaits_multipath(find_device("naa.6002", sys_).value(), sys_));
  device.multipath = "/dev/dm-1";
  EXPECT_FALSE(awaits_multipath(device, sys_));
}

TEST_F(FakeSys, AnIdentityLeadsToEveryPath) {
  auto device = find_device("naa.6001", sys_);
  ASSERT_TRUE(device) << device.error().text();
  EXPECT_EQ(device->paths, (std::vector<std::string>{"/dev/sda", "/dev/sdc"}));
  EXPECT_EQ(find_device("naa.6003", sys_).error().code, ErrorCode::not_found);
}

TEST_F(FakeSys, ADiskIsUsableAsLongAsOnePathIs) {
  EXPECT_EQ(usable_disks(sys_), (std::set<std::string>{"naa.6001", "naa.6002"}));
  std::ofstream(sys_ + "/block/sda/device/state") << "transport-offline\n";
  std::ofstream(sys_ + "/block/sdb/device/state") << "blocked\n";
  EXPECT_EQ(usable_disks(sys_), (std::set<std::string>{"naa.6001"}));
}

TEST_F(FakeSys, ADiskThatIsPartOfSomethingIsRefused) {
  std::filesystem::create_directories(sys_ + "/block/sdb/holders/dm-3");
  auto device = find_device("naa.6002", sys_);
  ASSERT_FALSE(device);
  EXPECT_EQ(device.error().code, ErrorCode::foreign);
  EXPECT_NE(device.error().message.find("dm-3"), std::string::npos);
}

TEST_F(FakeSys, MultipathIsUsedAndWhatLiesOnItCounts) {
  for (const char* disk : {"sda", "sdc"})
    std::filesystem::create_directories(sys_ + "/block/" + disk + "/holders/dm-2");
  std::filesystem::create_directories(sys_ + "/block/dm-2/dm");
  std::filesystem::create_directories(sys_ + "/block/dm-2/holders");
  std::ofstream(sys_ + "/block/dm-2/dm/uuid") << "mpath-36001\n";
  std::ofstream(sys_ + "/block/sda/device/state") << "transport-offline\n";
  auto device = find_device("naa.6001", sys_);
  ASSERT_TRUE(device) << device.error().text();
  EXPECT_EQ(device->node(), "/dev/dm-2");
  EXPECT_EQ(device->paths, (std::vector<std::string>{"/dev/sdc", "/dev/sda"}))
      << "one that works comes first";
  EXPECT_EQ(device->working, 1u);
  std::filesystem::create_directories(sys_ + "/block/dm-2/holders/md0");
  EXPECT_EQ(find_device("naa.6001", sys_).error().code, ErrorCode::foreign);
  EXPECT_EQ(find_paths("naa.6001", sys_).value().node(), "/dev/dm-2");
}

TEST_F(FakeSys, AVolumeThatWasActivatedAtBootIsNamedWithWhatToDo) {
  std::filesystem::create_directories(sys_ + "/block/sdb/holders/dm-3");
  std::filesystem::create_directories(sys_ + "/block/dm-3/dm");
  std::ofstream(sys_ + "/block/dm-3/dm/name") << "shop-data\n";
  std::ofstream(sys_ + "/block/dm-3/dm/uuid") << "LVM-abc\n";
  auto device = find_device("naa.6002", sys_);
  ASSERT_FALSE(device);
  EXPECT_NE(device.error().text().find("LVM volume shop-data"), std::string::npos);
  EXPECT_NE(device.error().text().find("vgchange --activate n"), std::string::npos);
}

TEST_F(FakeSys, UrlsNeverShowTheirPassword) {
  auto device = find_device("iscsi://user%secret@127.0.0.1:3260/iqn.x/1", sys_);
  ASSERT_TRUE(device);
  EXPECT_EQ(device->identity, "iscsi://127.0.0.1:3260/iqn.x/1");
  EXPECT_FALSE(device->kernel());
}

TEST_F(FakeSys, LettersDoNotMatter) {
  auto device = find_device("NAA.6001", sys_);
  ASSERT_TRUE(device) << device.error().text();
  EXPECT_EQ(device->identity, "naa.6001");
}

// What people call a disk: the same copy of /sys, and of what udev makes of it.
class Names : public FakeSys {
 protected:
  void SetUp() override {
    FakeSys::SetUp();
    dev_ = sys_ + "/dev";
    add("sdd", lun);
    add("sde", "t10.ATA     QEMU HARDDISK   QM00001");
    std::filesystem::create_directories(dev_ + "/disk/by-id");
    std::filesystem::create_directories(dev_ + "/mapper");
    for (const char* name : {"sda", "sdb", "sdd", "sde", "sdd1", "dm-2", "dm-3", "null"})
      std::ofstream(dev_ + "/" + name) << "";
    std::filesystem::create_symlink("../../sdb", dev_ + "/disk/by-id/scsi-SLIO-ORG_shop");
    std::filesystem::create_symlink("../dm-2", dev_ + "/mapper/mpatha");
    std::filesystem::create_directories(sys_ + "/class/block/sdd1");
  }
  void map(const std::string& device, const std::string& name, const std::string& uuid,
           const std::vector<std::string>& disks) {
    std::filesystem::create_directories(sys_ + "/block/" + device + "/dm");
    std::ofstream(sys_ + "/block/" + device + "/dm/name") << name << "\n";
    std::ofstream(sys_ + "/block/" + device + "/dm/uuid") << uuid << "\n";
    for (const auto& disk : disks)
      std::filesystem::create_directories(sys_ + "/block/" + device + "/slaves/" + disk);
  }
  std::string called(const std::string& text) {
    auto identity = identify(text, sys_, dev_);
    return identity ? *identity : identity.error().text();
  }
  const std::string digits = "60014051234567890abcdef123456789", lun = "naa." + digits;
  std::string dev_;
};

TEST_F(Names, EveryNameLeadsToTheIdentity) {
  map("dm-2", "mpatha", "mpath-3" + digits, {"sdd"});
  for (const std::string& name :
       {lun, "NAA." + digits, "wwn-0x" + digits, "scsi-3" + digits, "3" + digits, dev_ + "/sdd",
        std::string("sdd"), dev_ + "/dm-2", std::string("dm-2"), dev_ + "/mapper/mpatha",
        std::string("mpatha"), dev_ + "/disk/by-id/wwn-0x" + digits})
    EXPECT_EQ(called(name), lun) << name;
  EXPECT_EQ(called(dev_ + "/disk/by-id/scsi-SLIO-ORG_shop"), "naa.6002");
  EXPECT_EQ(called("scsi-SLIO-ORG_shop"), "naa.6002");
  EXPECT_EQ(called("T10.ata     qemu harddisk   qm00001"), "t10.ATA     QEMU HARDDISK   QM00001");
  EXPECT_EQ(called("iscsi://user%secret@127.0.0.1:3260/iqn.x/1"),
            "iscsi://user%secret@127.0.0.1:3260/iqn.x/1");
}

TEST_F(Names, AnIdentityNeedNotBeAttached) {
  EXPECT_EQ(called("NAA.5000C500A1B2C3D4"), "naa.5000c500a1b2c3d4");
  EXPECT_EQ(called("wwn-0x5000c500a1b2c3d4"), "naa.5000c500a1b2c3d4");
}

TEST_F(Names, AMapWithoutPathsStillSaysWhoseItIs) {
  map("dm-2", "mpatha", "mpath-3" + digits, {});
  EXPECT_EQ(called("mpatha"), lun);
}

// A service may have a private /dev, as the one for D-Bus has.
TEST_F(Names, TheKernelKnowsThemWithoutDev) {
  map("dm-2", "mpatha", "mpath-3" + digits, {"sdd"});
  std::filesystem::remove_all(dev_);
  EXPECT_EQ(called(dev_ + "/sdb"), "naa.6002");
  EXPECT_EQ(called(dev_ + "/mapper/mpatha"), lun);
}

TEST_F(Names, AWriteGateIsItsDisk) {
  map("dm-3", gates::gate_name("naa.6002", 4, 7), "", {"sdb"});
  EXPECT_EQ(called(dev_ + "/dm-3"), "naa.6002");
}

TEST_F(Names, WhatIsNoWholeDiskIsRefused) {
  map("dm-3", "shop-data", "LVM-abc", {"sdb"});
  map("dm-4", gates::part_name(gates::gate_name("naa.6002", 4, 7), 1), "", {"dm-9"});
  for (const auto& [name, why] : std::vector<std::pair<std::string, std::string>>{
           {dev_ + "/sdq", "this machine has no disk '" + dev_ + "/sdq'"},
           {"disk1", "this machine has no disk 'disk1'"},
           {dev_ + "/sdd1", "a partition, not a disk"},
           {dev_ + "/dm-3", "the volume shop-data, not a disk"},
           {"dm-4", "a partition, not a disk"},
           {dev_ + "/null", "is not a disk"},
           {"nvme0n1", "is not a SCSI or NVMe disk"},
           {"/mnt/sdb", "is no path below"},
           {dev_ + "/../../sdb", "is no path below"}})
    EXPECT_NE(called(name).find(why), std::string::npos) << called(name);
}

TEST_F(Names, ForAConfigurationAreThoseOfEveryBoot) {
  EXPECT_EQ(name_for_every_boot(lun), "/dev/disk/by-id/wwn-0x" + digits);
  EXPECT_EQ(name_for_every_boot("NAA.5000C500A1B2C3D4"), "/dev/disk/by-id/wwn-0x5000c500a1b2c3d4");
  const std::string url = "iscsi://127.0.0.1:3260/iqn.x/1";
  EXPECT_EQ(name_for_every_boot(url), url);
}

TEST_F(Names, APartitionIsKnownByItsDisk) {
  std::filesystem::create_directories(sys_ + "/block/sdd/sdd1");
  std::ofstream(sys_ + "/block/sdd/sdd1/partition") << "1\n";
  std::filesystem::remove_all(sys_ + "/class/block/sdd1");
  std::filesystem::create_directory_symlink(sys_ + "/block/sdd/sdd1", sys_ + "/class/block/sdd1");
  std::filesystem::create_symlink("../../sdd1", dev_ + "/disk/by-id/wwn-0x" + digits + "-part1");
  const auto meant = [&](const std::string& text, const std::string& disk) {
    return partition_meant(text, disk, sys_, dev_);
  };
  EXPECT_EQ(meant(dev_ + "/sdd1", lun), 1);
  EXPECT_EQ(meant(dev_ + "/disk/by-id/wwn-0x" + digits + "-part1", lun), 1);
  EXPECT_EQ(meant(dev_ + "/sdd1", "naa.6002"), 0) << "of another disk";
  EXPECT_EQ(meant(dev_ + "/sdd", lun), 0) << "all of it";
  EXPECT_EQ(meant(dev_ + "/disk/by-id/wwn-0x" + digits + "-part12", lun), 12) << "udev has no link to it";
  EXPECT_EQ(meant(dev_ + "/sdd2", lun), 2) << "another node has created it";
}

TEST(PartitionList, IsReadAsItWasWritten) {
  const Partitions some{{1, "/dev/dm-4"}, {12, "/dev/dm-5"}};
  EXPECT_EQ(read_partitions(to_text(some)), some);
  EXPECT_EQ(read_partitions(""), Partitions{});
  EXPECT_EQ(read_partitions("x=/dev/sda -1=/dev/sdb 3"), Partitions{});
}

TEST(PartitionList, IsThatOfTheTable) {
  char name[] = "/tmp/holdfast-disk-XXXXXX";
  close(mkstemp(name));
  std::string sector(512, '\0');
  // Two entries of an MBR: type, first sector, sectors.
  const auto entry = [&](size_t number, uint8_t first, uint8_t sectors) {
    const size_t at = 446 + 16 * number;
    sector[at + 4] = static_cast<char>(0x83);
    sector[at + 9] = static_cast<char>(first);
    sector[at + 13] = static_cast<char>(sectors);
  };
  entry(0, 8, 16);
  entry(2, 32, 64);
  sector[510] = 0x55;
  sector[511] = static_cast<char>(0xaa);
  std::ofstream(name) << sector;
  std::filesystem::resize_file(name, 64 << 20);
  const auto found = open_partitions(name, "", Duration::seconds(10));
  ASSERT_TRUE(found) << found.error().text();
  EXPECT_EQ(*found, (Partitions{{1, std::string(name) + "1"}, {3, std::string(name) + "3"}}));
  std::filesystem::remove(name);
}

TEST(PartitionList, TheLastOneGrowsWithItsDisk) {
  constexpr Duration limit = Duration::seconds(20);
  for (const char* label : {"gpt", "dos"}) {
    char name[] = "/tmp/holdfast-disk-XXXXXX";
    close(mkstemp(name));
    std::filesystem::resize_file(name, 64 << 20);
    const auto made =
        run_program({"sh", "-c",
                     "printf 'label: %s\nstart=2048,size=20480,type=L\nstart=22528,type=L\n' $1 | "
                     "sfdisk --quiet $2",
                     "sh", label, name},
                    limit);
    ASSERT_TRUE(made && made->exit_code == 0) << (made ? made->output : made.error().text());
    const uint64_t before = read_table(name, limit)->at(2).sectors;
    std::filesystem::resize_file(name, 128 << 20);
    const auto grown = grow_in_table(name, 128 << 20, 2, limit);
    ASSERT_TRUE(grown) << grown.error().text();
    EXPECT_GT(grown->sectors, before + (63 << 11)) << label;
    EXPECT_EQ(grown->start, 22528u);
    const auto checked = run_program({"sfdisk", "--verify", name}, limit);
    EXPECT_EQ(checked->output.find("backup"), std::string::npos) << checked->output;
    EXPECT_EQ(grow_in_table(name, 128 << 20, 2, limit)->sectors, grown->sectors) << "again";
    const auto refused = grow_in_table(name, 128 << 20, 1, limit);
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code, ErrorCode::conflict);
    EXPECT_NE(refused.error().text().find("partition 2 follows it"), std::string::npos);
    EXPECT_EQ(read_table(name, limit)->at(1).sectors, 20480u);
    std::filesystem::remove(name);
  }
}

// As the owner uses it: by a device of its own over a write gate. Skipped without device mapper.
TEST(PartitionList, OneThatIsMountedGrows) {
  constexpr Duration limit = Duration::seconds(60);
  if (!std::ofstream("/dev/mapper/control")) GTEST_SKIP() << "no device mapper here";
  char folder[] = "/tmp/holdfast-disk-XXXXXX";
  ASSERT_NE(mkdtemp(folder), nullptr);
  const auto run = [&](const std::string& command) {
    const auto done = run_program({"sh", "-ec", "cd " + std::string(folder) + "; " + command}, limit);
    EXPECT_TRUE(done && done->exit_code == 0) << command << ": " << (done ? done->output : "");
    return done ? done->output.substr(0, done->output.find('\n')) : "";
  };
  run("truncate -s 64M disk; echo 'label: gpt\nstart=2048,type=L' | sfdisk --quiet disk; mkdir mnt");
  const std::string loop = run("losetup --find --show disk || true"),
                    name = "holdfast-test" + std::to_string(getpid());
  if (!loop.starts_with("/dev/")) GTEST_SKIP() << "no loop devices here";
  const auto parts = open_partitions(loop, name, limit);
  ASSERT_TRUE(parts && parts->contains(1));
  const std::string part = parts->at(1);
  run("mkfs.ext4 -q " + part + "; mount " + part + " mnt; echo precious >mnt/data");
  run("truncate -s 256M disk; losetup --set-capacity " + loop);
  const Status grown = grow_partition(loop, 1, part, limit);
  EXPECT_TRUE(grown) << grown.error().text();
  run("resize2fs " + part + "; grep -q precious mnt/data");
  EXPECT_GT(std::stoi(run("stat -f -c %b mnt")) * std::stoll(run("stat -f -c %S mnt")), 200 << 20);
  run("umount mnt");
  EXPECT_TRUE(gates::remove_parts(name, limit));
  run("losetup -d " + loop + "; rm -r " + folder);
}

// One LUN behind several portals is one disk, whichever of them somebody names.
TEST(Portals, AreOneDisk) {
  const std::string both = "iscsi://user%p@ss@192.0.2.1:3260,[fd00::1]:3261/iqn.x:a,b/1";
  EXPECT_EQ(each_portal(both), (std::vector<std::string>{"iscsi://user%p@ss@192.0.2.1:3260/iqn.x:a,b/1",
                                                         "iscsi://user%p@ss@[fd00::1]:3261/iqn.x:a,b/1"}));
  EXPECT_TRUE(same_disk(both, "iscsi://[FD00::1]:3261/iqn.x:a,b/1"));
  EXPECT_FALSE(same_disk(both, "iscsi://192.0.2.1:3260/iqn.x:a,b/2"));
  EXPECT_EQ(each_portal("/dev/a,b"), std::vector<std::string>{"/dev/a,b"});
}

}  // namespace
}  // namespace holdfast::disk
