#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "iscsi/block/disk.h"
#include "iscsi/block/disk_name.h"
#include "iscsi/block/nvme_controllers.h"
#include "iscsi/nvme/tcp_paths.h"

namespace holdfast::disk {
namespace {

// A copy of /sys with one namespace on two paths of native multipath.
class NvmeSys : public ::testing::Test {
 protected:
  static constexpr const char* identity = "eui.0025385b71b07e2f";

  void SetUp() override {
    std::string name = ::testing::TempDir() + "holdfast-nvme-XXXXXX";
    sys_ = mkdtemp(name.data());
    put("block/nvme1n2/wwid", identity);
    put("block/nvme1n2/hidden", "0");
    put("block/nvme1n2/nsid", "7");
    for (const std::string number : {"3", "12"}) {
      const std::string controller = "class/nvme/nvme" + number, path = "block/nvme1c" + number + "n2";
      put(controller + "/transport", "tcp");
      put(controller + "/address", "traddr=192.0.2." + number + ",trsvcid=4421,host_iface=san");
      put(controller + "/state", "live");
      put(controller + "/hostid", "00000001-1111-4111-8111-000000000000");
      put(controller + "/kato", "5");
      put(controller + "/subsysnqn", "nqn.2026-12.example:s");
      put(path + "/wwid", identity);
      put(path + "/hidden", "1");
      put("block/nvme1n2/device/nvme" + number + "/name", "");
      std::filesystem::create_directory_symlink(sys_ + "/" + controller, sys_ + "/" + path + "/device");
    }
  }
  void TearDown() override { std::filesystem::remove_all(sys_); }

  void put(const std::string& file, const std::string& text) const {
    const std::filesystem::path path = sys_ + "/" + file;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text << "\n";
  }
  std::string refusal() const {
    const Status usable = check_nvme_host(nvme_controllers("/dev/nvme1n2", sys_));
    return usable ? "" : usable.error().message;
  }

  std::string sys_;
};

TEST_F(NvmeSys, EveryNameLeadsToTheOneVisibleDisk) {
  for (const std::string name : {"nvme1n2", "nvme-eui.0025385b71b07e2f", "EUI.0025385B71B07E2F",
                                 "/dev/disk/by-id/nvme-eui.0025385b71b07e2f"})
    EXPECT_EQ(identify(name, sys_).value_or("unknown"), identity) << name;
  EXPECT_FALSE(identify("nvme-eui.0025385b71b07e2f-part1", sys_));
  EXPECT_EQ(find_device(identity, sys_)->paths, std::vector<std::string>{"/dev/nvme1n2"});
}

TEST_F(NvmeSys, ADiskWorksWhileOnePathIsLiveAndAccessible) {
  put("block/nvme1c12n2/ana_state", "inaccessible");
  const PathCount paths = count_paths(*find_device(identity, sys_), sys_);
  EXPECT_EQ(paths.all, 2u);
  EXPECT_EQ(paths.working, 1u);
  EXPECT_EQ(usable_disks(sys_).size(), 1u);
  put("class/nvme/nvme3/state", "connecting");
  EXPECT_TRUE(usable_disks(sys_).empty());
}

TEST_F(NvmeSys, ConnectionsThatCannotBeFencedAreRefused) {
  EXPECT_EQ(refusal(), "");
  for (const std::string seconds : {"0", "31"}) {
    put("class/nvme/nvme3/kato", seconds);
    EXPECT_NE(refusal().find("keep-alive time of " + seconds), std::string::npos);
  }
  put("class/nvme/nvme3/hostid", "00000002-1111-4111-8111-000000000000");
  EXPECT_NE(refusal().find("different host ids"), std::string::npos);
  put("class/nvme/nvme3/hostid", "00000000-0000-0000-0000-000000000000");
  EXPECT_NE(refusal().find("host id 0"), std::string::npos);
}

TEST_F(NvmeSys, ADiskOnPcieIsNotShared) {
  put("class/nvme/nvme3/transport", "pcie");
  EXPECT_EQ(identify("nvme1n2", sys_).error().code, ErrorCode::unsupported);
  EXPECT_TRUE(usable_disks(sys_).empty());
}

TEST_F(NvmeSys, OwnConnectionsFollowTheControllersOnPlainTcp) {
  put("block/nvme1c12n2/ana_state", "inaccessible");
  const auto paths = nvme::tcp_paths({"/dev/nvme1n2"}, sys_);
  ASSERT_EQ(paths.size(), 2u);
  EXPECT_EQ(paths[0].text(), "nvme-tcp://192.0.2.3:4421/nqn.2026-12.example:s/7");
  EXPECT_EQ(paths[0].nvme.interface, "san");
  put("class/nvme/nvme3/dhchap_secret", "DHHC-1:00:x:");
  EXPECT_TRUE(nvme::tcp_paths({"/dev/nvme1n2"}, sys_).empty());
}

TEST_F(NvmeSys, AControllerThatReconnectsMayUseTls) {
  EXPECT_EQ(nvme::portals_of("/dev/nvme1n2", sys_).size(), 2u);
  put("class/nvme/nvme3/tls_key", "1f2e3d4c");
  EXPECT_TRUE(nvme::needs_kernel({"/dev/nvme1n2"}, sys_));
  EXPECT_TRUE(nvme::portals_of("/dev/nvme1n2", sys_).empty());
  put("class/nvme/nvme3/tls_key", "");
  put("class/nvme/nvme3/state", "connecting");
  const auto paths = nvme::tcp_paths({"/dev/nvme1n2"}, sys_);
  ASSERT_EQ(paths.size(), 1u);
  EXPECT_EQ(paths[0].host, "192.0.2.12");
}

}  // namespace
}  // namespace holdfast::disk
