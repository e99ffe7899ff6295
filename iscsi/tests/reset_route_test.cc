// Classifies adapters in a copy of /sys. tests/lab/test_swallowed_reset.py covers the real drivers.
#include "iscsi/transports/reset_route.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

namespace holdfast::scsi {
namespace {

ResetRoute route_with(const char* driver, const char* board, const char* vendor,
                      const char* parent = "pci0") {
  namespace fs = std::filesystem;
  const fs::path sys = testing::TempDir() + "reset-route-" + std::to_string(getpid());
  const fs::path device = sys / "devices" / parent / "12:0:1:0", host = sys / "class/scsi_host/host12";
  for (const auto& directory : {device, host, sys / "block/sdx", sys / "class/dmi/id"})
    fs::create_directories(directory);
  fs::create_directory_symlink(device, sys / "block/sdx/device");
  std::ofstream(host / "proc_name") << driver << "\n";
  std::ofstream(host / "board_name") << board << "\n";
  std::ofstream(sys / "class/dmi/id/sys_vendor") << vendor << "\n";
  const ResetRoute route = reset_route_of("/dev/sdx", sys);
  fs::remove_all(sys);
  return route;
}

TEST(ResetRouteTest, TheAdaptersOfQemuSwallowTheReset) {
  EXPECT_EQ(route_with("virtio_scsi", "", "Red Hat"), ResetRoute::swallowed);
  EXPECT_EQ(route_with("mptsas", "QEMU MPT Fusion", "Red Hat"), ResetRoute::swallowed);
  EXPECT_EQ(route_with("vmw_pvscsi", "", "QEMU"), ResetRoute::swallowed);
}

TEST(ResetRouteTest, TheirOriginalsAndPassedThroughAdaptersAreUnknown) {
  EXPECT_EQ(route_with("mptsas", "SAS3801E", "Dell Inc."), ResetRoute::unknown);
  EXPECT_EQ(route_with("vmw_pvscsi", "", "VMware, Inc."), ResetRoute::unknown);
  EXPECT_EQ(route_with("qla2xxx", "", "QEMU"), ResetRoute::unknown);
}

TEST(ResetRouteTest, AnIscsiSessionOfTheNodeIsDirect) {
  EXPECT_EQ(route_with("iscsi_tcp", "", "QEMU", "session1"), ResetRoute::direct);
  EXPECT_EQ(reset_route_of("iscsi://192.0.2.1:3260/iqn.2026-11.example:a/0"), ResetRoute::direct);
}

}  // namespace
}  // namespace holdfast::scsi
