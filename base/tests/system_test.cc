#include <gtest/gtest.h>

#include <csignal>
#include <cstring>

#include "base/system/distribution.h"
#include "base/system/libc.h"

namespace holdfast {
namespace {

TEST(Distribution, SelectsTheColumnByIdThenByIdLike) {
  const auto nfs = [](const char* os_release) {
    return Distribution(os_release).install_command("nfs-server");
  };
  EXPECT_EQ(nfs("VERSION_ID=\"12\"\nID=debian\n"), "apt install nfs-kernel-server");
  EXPECT_EQ(nfs("ID=\"rhel\"\nID_LIKE=\"fedora\"\n"), "dnf install nfs-utils");
  EXPECT_EQ(nfs("ID=\"rocky\"\nID_LIKE=\"rhel centos fedora\"\n"), "dnf install nfs-utils");
  EXPECT_EQ(nfs("ID='opensuse-leap'\nID_LIKE='suse opensuse'"), "zypper install nfs-kernel-server");
  EXPECT_EQ(Distribution("ID_LIKE=debian\nID=ubuntu\n").get("kernel-headers"), "linux-headers-generic");
  for (const char* unknown : {"", "ID=arch\n", "ID=\nID_LIKE=\"\"\n", "ID=deb\n", "\xff\n=\n"})
    EXPECT_EQ(nfs(unknown), "PACKAGE-MANAGER install nfs-utils") << unknown;
}

TEST(Distribution, UsesTheKeyForAnEmptyCellOrAMissingRow) {
  for (const char* id : {"ID=debian", "ID=ubuntu", "ID=rhel", "ID=sles", "ID=unknown"}) {
    EXPECT_EQ(Distribution(id).get("nvme-cli"), "nvme-cli") << id;
    EXPECT_EQ(Distribution(id).get("no-such-row"), "no-such-row") << id;
  }
}

TEST(RootFileSystem, ExcludesOtherMountsAndMissingFiles) {
  for (const char* path : {"/proc", "/proc/self/status", "/no-such-file"})
    EXPECT_FALSE(is_cached_on_root_file_system(path)) << path;
}

TEST(Distribution, CombinesNeedsAndNamesTheProcessor) {
  EXPECT_EQ(Distribution("ID=rhel").install_command("module-tools kernel-headers"),
            "dnf install dkms kernel-devel");
#ifdef __aarch64__
  EXPECT_EQ(Distribution("ID=debian").get("kernel-headers"), "linux-headers-arm64");
#else
  EXPECT_EQ(Distribution("ID=debian").get("kernel-headers"), "linux-headers-amd64");
#endif
}

#if __GLIBC_PREREQ(2, 32)
TEST(Libc, SignalNamesAreThoseOfGlibc) {
  for (int number = -1; number <= NSIG; ++number)
    EXPECT_STREQ(signal_abbreviation(number), sigabbrev_np(number)) << number;
}
#endif

TEST(Libc, DescribesEveryErrno) {
  EXPECT_STREQ(errno_description(EACCES), "Permission denied");
  EXPECT_STREQ(errno_description(100000), "Unknown error");
}

}  // namespace
}  // namespace holdfast
