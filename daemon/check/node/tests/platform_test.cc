#include "check/node/platform.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/utsname.h>
#include <sys/xattr.h>

#include <filesystem>
#include <fstream>

#include "base/strings.h"
#include "base/system/modprobe.h"

namespace holdfast {
namespace {

using ::testing::HasSubstr;

class Platform : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(mkdtemp(root_.data()), nullptr); }
  void TearDown() override { std::filesystem::remove_all(root_); }

  void put(const std::string& path, const std::string& text) {
    std::filesystem::create_directories(std::filesystem::path(root_ + path).parent_path());
    std::ofstream(root_ + path) << text;
  }
  void install_module() {
    utsname system{};
    uname(&system);
    put(fmt::format("/lib/modules/{}/modules.dep", &system.release[0]),
        "kernel/fs/xfs/xfs.ko:\nupdates/dkms/holdfast.ko.xz: kernel/drivers/md/dm-mod.ko\n");
  }
  std::string module_problem() {
    const Status status = check_module_policy(root_);
    return status ? "" : status.error().text();
  }
  std::optional<std::string> soft_noboot() { return module_option(root_, "softdog", "soft_noboot"); }
  void install_kernel(const std::string& name, bool with_module) {
    put("/lib/modules/" + name + "/modules.builtin", "");
    put("/lib/modules/" + name + "/modules.dep", with_module ? "updates/dkms/holdfast.ko:\n" : "");
  }
  std::string kernel_warning() { return next_kernel_warning(root_); }
  std::string label_problem() {
    const Status status = check_selinux_label(root_, root_);
    return status ? "" : status.error().text();
  }
  bool set_label(const std::string& label) {
    return setxattr(root_.c_str(), "security.selinux", label.c_str(), label.size() + 1, 0) == 0;
  }

 private:
  std::string root_ = "/tmp/holdfast-platform-XXXXXX";
};

TEST_F(Platform, ReportsOnlyAModuleThatIsInstalledAndNotLoaded) {
  put("/etc/modprobe.d/local.conf", "# comment\nblacklist holdfast\n");
  EXPECT_EQ(module_problem(), "");
  install_module();
  EXPECT_THAT(module_problem(), HasSubstr("/etc/modprobe.d/local.conf has 'blacklist holdfast'"));
  put("/sys/module/holdfast/refcnt", "1\n");
  EXPECT_EQ(module_problem(), "");
}

TEST_F(Platform, FollowsTheOrderOfModprobeFiles) {
  install_module();
  EXPECT_EQ(module_problem(), "");
  put("/lib/modprobe.d/10-unsupported-modules.conf", "allow_unsupported_modules 0\n");
  EXPECT_THAT(module_problem(),
              HasSubstr("allow_unsupported_modules 1 >>/etc/modprobe.d/10-unsupported-modules.conf"));
  put("/etc/modprobe.d/10-unsupported-modules.conf", "allow_unsupported_modules 1\n");
  EXPECT_EQ(module_problem(), "");
  put("/lib/modprobe.d/99-late.conf", "allow_unsupported_modules 0\n");
  EXPECT_THAT(module_problem(), HasSubstr("99-late.conf"));
}

TEST_F(Platform, ReportsKernelsThatRefuseModules) {
  install_module();
  put("/sys/kernel/security/lockdown", "[none] integrity confidentiality\n");
  EXPECT_EQ(module_problem(), "");
  put("/sys/kernel/security/lockdown", "none [integrity] confidentiality\n");
  EXPECT_THAT(module_problem(), HasSubstr("mokutil --import /var/lib/"));
  put("/proc/sys/kernel/modules_disabled", "1\n");
  EXPECT_THAT(module_problem(), HasSubstr("modules_disabled"));
}

TEST_F(Platform, WarnsIfTheNewestKernelLacksTheLoadedModule) {
  install_kernel("6.1.0-9-amd64", true);
  install_kernel("6.1.0-10-amd64", false);
  EXPECT_EQ(kernel_warning(), "") << "the node does not use the module";
  put("/sys/module/holdfast/refcnt", "1\n");
  EXPECT_THAT(kernel_warning(), HasSubstr("not built for Linux 6.1.0-10-amd64"));
  EXPECT_THAT(kernel_warning(), testing::EndsWith(" -k 6.1.0-10-amd64"));
  install_kernel("6.12.9+deb12-amd64", true);
  EXPECT_EQ(kernel_warning(), "");
  install_kernel("6.12.10+deb12-amd64", false);
  EXPECT_THAT(kernel_warning(), HasSubstr("not built for Linux 6.12.10+deb12-amd64"));
}

TEST_F(Platform, IgnoresKernelsThatDoNotBootByDefault) {
  put("/sys/module/holdfast/refcnt", "1\n");
  EXPECT_EQ(kernel_warning(), "") << "no kernel is installed";
  install_kernel("5.14.0-70.el9.x86_64", false);
  install_kernel("5.14.0-70.2.1.el9_0.x86_64", true);
  put("/lib/modules/6.0.0-removed/modules.dep", "");
  EXPECT_EQ(kernel_warning(), "");
}

TEST_F(Platform, ReportsAMissingLabelOnlyUnderEnforcingSelinux) {
  if (!set_label("system_u:object_r:unlabeled_t:s0")) GTEST_SKIP() << "needs root to set a label";
  EXPECT_EQ(label_problem(), "");
  put("/sys/fs/selinux/enforce", "0");
  EXPECT_EQ(label_problem(), "");
  put("/sys/fs/selinux/enforce", "1");
  EXPECT_THAT(label_problem(), HasSubstr("restorecon -R /tmp/holdfast-platform-"));
  ASSERT_TRUE(set_label("system_u:object_r:postgresql_db_t:s0"));
  EXPECT_EQ(label_problem(), "");
}

TEST_F(Platform, TheLastValueOfAModuleOptionCounts) {
  put("/etc/modprobe.d/a.conf", "# options softdog soft_noboot=1\noptions other soft_noboot=1\n");
  EXPECT_EQ(soft_noboot(), std::nullopt);
  put("/lib/modprobe.d/b.conf", "options\tsoftdog soft_margin=9 soft_noboot=1\n");
  EXPECT_EQ(soft_noboot(), "1");
  put("/proc/cmdline", "quiet softdog.soft_noboot=0\n");
  EXPECT_EQ(soft_noboot(), "0");
}

}  // namespace
}  // namespace holdfast
