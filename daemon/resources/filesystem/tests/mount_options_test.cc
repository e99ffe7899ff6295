#include "resources/filesystem/mount_options.h"

#include <gtest/gtest.h>
#include <sys/mount.h>

namespace holdfast::files {
namespace {

TEST(MountOptions, SplitsFlagsFromData) {
  auto o = parse_mount_options("noatime,,data=ordered,nosuid,errors=remount-ro,_netdev");
  EXPECT_EQ(o.flags, static_cast<unsigned long>(MS_NOATIME | MS_NOSUID));
  EXPECT_EQ(o.data, "data=ordered,errors=remount-ro");
  EXPECT_TRUE(parse_mount_options("ro").read_only());
  EXPECT_FALSE(parse_mount_options("ro,rw").read_only());
  EXPECT_EQ(parse_mount_options("").flags, 0ul);
}

// A line of fstab is copied as it is.
TEST(MountOptions, TakesWhatMountDoes) {
  for (const char* line :
       {"defaults,auto,noatime", "noatime,x-systemd.device-timeout=30", "nouser,noatime",
        "noatime,comment=db", "noauto,X-mount.mkdir=0755,noatime", "nofail,_netdev,noatime,diratime"}) {
    const auto o = parse_mount_options(line);
    EXPECT_EQ(o.flags, static_cast<unsigned long>(MS_NOATIME)) << line;
    EXPECT_EQ(o.data, "") << line;
  }
  EXPECT_EQ(parse_mount_options("users,exec").flags, static_cast<unsigned long>(MS_NOSUID | MS_NODEV));
  EXPECT_EQ(parse_mount_options("X-fstrim.notrim,nosymfollow").flags,
            static_cast<unsigned long>(MS_NOSYMFOLLOW));
  EXPECT_EQ(parse_mount_options("X-fstrim.notrim,nosymfollow").data, "");
  EXPECT_EQ(parse_mount_options("X-mount.subdir=a").data, "X-mount.subdir=a") << "the kernel refuses it";
  for (const char* option :
       {"bind", "remount", "rshared", "loop", "offset=512", "context=\"a,ro,b\"", "a=\"b,ro"}) {
    EXPECT_EQ(parse_mount_options(option).data, option);
    EXPECT_EQ(parse_mount_options(option).flags, 0UL) << option;
  }
}

}  // namespace
}  // namespace holdfast::files
