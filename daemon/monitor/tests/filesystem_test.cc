// filesystem on loop devices: the whole life, holders, and failures. Skipped where there are no loop devices.
#include <fcntl.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "base/system/libc.h"
#include "fs-hooks/dismount/dismount.h"
#include "harness.h"
#include "iscsi/block/partitions.h"

namespace holdfast::monitor {
namespace {

std::string output(const std::string& command) {
  FILE* pipe = popen((command + " 2>/dev/null").c_str(), "r");
  std::string out;
  char chunk[512];
  while (fgets(chunk, sizeof chunk, pipe) != nullptr) out += chunk;
  pclose(pipe);
  while (!out.empty() && out.back() == '\n') out.pop_back();
  return out;
}

class Filesystem : public ::testing::Test {
 protected:
  void SetUp() override {
    if (geteuid() != 0) GTEST_SKIP() << "needs root to mount";
    std::ofstream(image()).close();
    std::filesystem::resize_file(image(), 64 << 20);
    loop_ = output("losetup -f --show " + image());
    if (loop_.empty()) GTEST_SKIP() << "no loop devices here";
    ASSERT_EQ(system(("mkfs.ext4 -q " + loop_).c_str()), 0);
  }
  void TearDown() override {
    if (loop_.empty()) return;
    while (umount2(point().c_str(), MNT_DETACH) == 0) {
    }
    EXPECT_TRUE(eventually([&] { return system(("losetup -d " + loop_).c_str()) == 0; }));
  }
  std::string image() { return dir_.file("image"); }
  std::string point() { return dir_.file("mnt"); }
  Parameters parameters() { return {{"Device", loop_}, {"MountPoint", point()}, {"HolderNotice", "300"}}; }
  bool mounted() {
    for (const auto& mount : fs::read_mounts())
      if (mount.mount_point == point()) return true;
    return false;
  }
  pid_t holder(bool ignores_term) {
    std::string ready = dir_.file("ready");
    pid_t pid = fork();
    if (pid == 0) {
      close_descriptors_from(3);  // the socket to the monitor among them
      if (ignores_term) signal(SIGTERM, SIG_IGN);
      open((point() + "/held").c_str(), O_RDWR | O_CREAT, 0600);
      std::ofstream(ready) << "x";
      while (true) pause();
    }
    EXPECT_TRUE(eventually([&] { return !read_text(ready).empty(); }));
    return pid;
  }
  ScratchDir dir_;
  std::string loop_;
};

TEST_F(Filesystem, OfSeveralPartitionsNoneIsGuessed) {
  MonitorProcess m({});
  for (const char* numbers : {"12", "123"}) {
    const auto on_partitions = [&](Order& order) {
      disk::Partitions partitions;
      for (const char* number = numbers; *number != 0; ++number) partitions[*number - '0'] = loop_;
      auto* provider = order.add_providers();
      provider->set_value("physical-disk");
      provider->add_list("Device=" + loop_);
      provider->add_list("Partitions=" + disk::to_text(partitions));
    };
    m.run(Order::OPEN, "fs", "filesystem", {{"MountPoint", point()}});
    const auto r = m.run(Order::ONLINE, "fs", "filesystem", {{"MountPoint", point()}}, on_partitions);
    EXPECT_NE(r.message().find("several can be mounted"), std::string::npos) << r.message();
    EXPECT_FALSE(mounted());
  }
}

TEST_F(Filesystem, MountsAndUnmounts) {
  MonitorProcess m({});
  auto r = m.bring_up("fs", "filesystem", parameters());
  EXPECT_TRUE(mounted());
  ASSERT_EQ(r.published_size(), 3);
  EXPECT_EQ(r.published(1).name(), "FileSystemType");
  EXPECT_EQ(r.published(1).value(), "ext4");
  std::ofstream(point() + "/file") << "kept";
  auto off = m.run(Order::OFFLINE, "fs");
  EXPECT_EQ(off.state(), State::OFFLINE) << off.message();
  EXPECT_FALSE(off.dirty());
  EXPECT_FALSE(mounted());
  m.run(Order::ONLINE, "fs", "", parameters());
  EXPECT_EQ(read_text(point() + "/file"), "kept");
}

TEST_F(Filesystem, StaysMountedHoweverItsMountPointIsWritten) {
  std::filesystem::create_directory(point());
  std::filesystem::create_directory_symlink("mnt", dir_.file("link"));
  for (const std::string& written : {dir_.file("/mnt"), dir_.file("./mnt/"), dir_.file("link")}) {
    MonitorProcess m({});
    const Parameters p = {{"Device", loop_}, {"MountPoint", written}};
    m.run(Order::OPEN, "fs", "filesystem", p);
    const auto r = m.run(Order::ONLINE, "fs", "", p, [](Order& o) { o.set_looks_alive_ms(20); });
    EXPECT_EQ(r.state(), State::ONLINE) << r.message();
    EXPECT_TRUE(mounted());
    const auto failed =
        m.wait_report([](const Report& report) { return report.state() == State::FAILED; }, 200);
    EXPECT_FALSE(failed) << written << ": " << failed->message();
    EXPECT_EQ(m.run(Order::OFFLINE, "fs").state(), State::OFFLINE);
  }
}

// The link that udev makes, where there is no udev.
class Link {
 public:
  Link(const std::string& path, const std::string& device) : path_(path) {
    std::filesystem::create_directories(std::filesystem::path(path).parent_path());
    std::error_code exists;
    std::filesystem::create_symlink(device, path, exists);
  }
  ~Link() { unlink(path_.c_str()); }

 private:
  const std::string path_;
};

TEST_F(Filesystem, FindsItsDeviceByTheNameOfItsFileSystem) {
  const std::string label = "hf-" + std::to_string(getpid());
  ASSERT_EQ(system(("tune2fs -L " + label + " " + loop_ + " >/dev/null").c_str()), 0);
  const std::string uuid = output("blkid -p -s UUID -o value " + loop_);
  const Link by_uuid("/dev/disk/by-uuid/" + uuid, loop_), by_label("/dev/disk/by-label/" + label, loop_);
  for (const std::string& device : {"UUID=" + uuid, "LABEL=" + label}) {
    MonitorProcess m({});
    m.bring_up("fs", "filesystem", {{"Device", device}, {"MountPoint", point()}});
    EXPECT_TRUE(mounted()) << device;
    EXPECT_EQ(m.run(Order::OFFLINE, "fs").state(), State::OFFLINE);
  }
  MonitorProcess m({});
  const Parameters nobody = {{"Device", "UUID=0123-4567"}, {"MountPoint", point()}};
  m.run(Order::OPEN, "fs", "filesystem", nobody);
  EXPECT_NE(m.run(Order::ONLINE, "fs", "", nobody).message().find("UUID=0123-4567"), std::string::npos);
}

TEST_F(Filesystem, TakesTheDeviceOfItsDisk) {
  MonitorProcess m({});
  Parameters p = {{"MountPoint", point()}};
  m.run(Order::OPEN, "fs", "filesystem", p);
  EXPECT_NE(m.run(Order::ONLINE, "fs", "", p).message().find("no Device is set"), std::string::npos);
  auto r = m.run(Order::ONLINE, "fs", "", p, [&](Order& o) {
    auto* provider = o.add_providers();
    provider->set_name("disk");
    provider->set_value("physical-disk");
    provider->add_list("Device=" + loop_);
  });
  EXPECT_EQ(r.state(), State::ONLINE) << r.message();
}

// Who does not end when asked loses its files, and lives.
TEST_F(Filesystem, HoldersAreAskedThenLoseTheirFilesAndAreNamed) {
  MonitorProcess m({});
  for (bool stubborn : {false, true}) {
    std::filesystem::remove(dir_.file("ready"));
    m.bring_up("fs", "filesystem", parameters());
    pid_t pid = holder(stubborn);
    auto list = m.run(Order::CONTROL, "fs", "", {}, [](Order& o) { o.set_control("list-holders"); });
    EXPECT_NE(list.message().find("pid " + std::to_string(pid)), std::string::npos) << list.message();
    auto off = m.run(Order::OFFLINE, "fs");
    EXPECT_EQ(off.state(), State::OFFLINE) << off.message();
    EXPECT_TRUE(off.dirty());
    EXPECT_NE(off.message().find("pid " + std::to_string(pid)), std::string::npos) << off.message();
    EXPECT_FALSE(mounted());
    int status = 0;
    if (stubborn) {
      EXPECT_EQ(waitpid(pid, nullptr, WNOHANG), 0);
      kill(pid, SIGKILL);
    }
    waitpid(pid, &status, 0);
    EXPECT_EQ(WTERMSIG(status), stubborn ? SIGKILL : SIGTERM);
  }
}

TEST_F(Filesystem, TerminateAndALostServiceDoNotAsk) {
  MonitorProcess m({});
  m.bring_up("fs", "filesystem", parameters());
  pid_t pid = holder(true);
  Instant begin = uptime_now();
  m.close_socket();
  EXPECT_EQ(m.wait_exit(), 10);
  EXPECT_LT((uptime_now() - begin).ms(), 2000);
  EXPECT_FALSE(mounted());
  kill(pid, SIGKILL);
  waitpid(pid, nullptr, 0);
}

TEST_F(Filesystem, RefusesWhatIsMountedAlready) {
  ASSERT_EQ(
      system(("mkdir -p " + dir_.file("else") + " && mount " + loop_ + " " + dir_.file("else")).c_str()), 0);
  MonitorProcess m({});
  m.run(Order::OPEN, "fs", "filesystem", parameters());
  auto r = m.run(Order::ONLINE, "fs", "", parameters());
  EXPECT_EQ(r.state(), State::FAILED);
  EXPECT_NE(r.message().find("is already mounted on " + dir_.file("else")), std::string::npos) << r.message();
  EXPECT_EQ(umount2(dir_.file("else").c_str(), 0), 0) << "somebody else's mount was left alone";
}

TEST_F(Filesystem, SaysWhatIsWrongWithADevice) {
  MonitorProcess m({});
  auto message = [&](Parameters p) {
    auto opened = m.run(Order::OPEN, "fs", "filesystem", p);
    return opened.error() != 0 ? opened.message() : m.run(Order::ONLINE, "fs", "", p).message();
  };
  auto p = parameters();
  p.push_back({"FileSystemType", "xfs"});
  EXPECT_NE(message(p).find("found an ext4 file system, but"), std::string::npos);
  EXPECT_NE(message({{"Device", "/dev/nosuch"}, {"MountPoint", point()}}).find("/dev/nosuch"),
            std::string::npos);
  EXPECT_NE(message({{"Device", loop_}, {"MountPoint", "relative"}}).find("absolute path"),
            std::string::npos);
}

TEST_F(Filesystem, AdvisesToMakeOneOnAnEmptyDeviceOnly) {
  MonitorProcess m({});
  m.run(Order::OPEN, "fs", "filesystem", parameters());
  const auto message_after = [&](const std::string& command) {
    EXPECT_EQ(system((command + " && sync " + loop_).c_str()), 0);
    const std::string message = m.run(Order::ONLINE, "fs", "", parameters()).message();
    EXPECT_NE(message.find("neither an ext4 nor an xfs"), std::string::npos) << message;
    return message;
  };
  const std::string clear = "dd if=/dev/zero of=" + loop_ + " bs=1M count=64 status=none";
  EXPECT_NE(message_after(clear).find("group prepare"), std::string::npos);
  for (const std::string& used : {"mkswap -q " + loop_, "echo precious >" + loop_,
                                  "echo precious | dd of=" + loop_ + " bs=512 seek=131071 status=none"}) {
    const std::string message = message_after(clear + " && " + used);
    EXPECT_EQ(message.find("group prepare"), std::string::npos) << message;
    EXPECT_NE(message.find(used.starts_with("mkswap") ? "but swap" : "but unrecognized data"),
              std::string::npos)
        << message;
  }
}

TEST_F(Filesystem, ADamagedOneIsNotMounted) {
  // Wipes the group descriptors and inode tables, not the super block.
  ASSERT_EQ(
      system(
          ("dd if=/dev/urandom of=" + loop_ + " bs=4096 seek=1 count=1500 conv=fsync status=none").c_str()),
      0);
  MonitorProcess m({});
  m.run(Order::OPEN, "fs", "filesystem", parameters());
  auto r = m.run(Order::ONLINE, "fs", "", parameters());
  EXPECT_EQ(r.state(), State::FAILED);
  EXPECT_NE(r.message().find("e2fsck"), std::string::npos) << r.message();
  EXPECT_FALSE(mounted());
}

TEST_F(Filesystem, ReadOnlyAfterAnErrorOrUnmountedByHandIsAFailure) {
  for (std::string command : {"mount -o remount,ro " + point(), "umount " + point()}) {
    MonitorProcess m({});
    m.run(Order::OPEN, "fs", "filesystem", parameters());
    auto r = m.run(Order::ONLINE, "fs", "", parameters(), [](Order& o) { o.set_is_alive_ms(50); });
    ASSERT_EQ(r.state(), State::ONLINE) << r.message();
    ASSERT_EQ(system(command.c_str()), 0);
    EXPECT_TRUE(m.wait_state("fs", State::FAILED)) << command;
  }
}

TEST_F(Filesystem, TheSweepUnmountsWhatAKilledMonitorLeft) {
  ScratchDir state;
  {
    MonitorProcess m({.state_dir = state.path()});
    m.bring_up("fs", "filesystem", parameters());
    m.signal(SIGKILL);
    m.wait_exit();
  }
  EXPECT_TRUE(mounted());
  pid_t pid = holder(true);
  EXPECT_EQ(run_sweep(state.path()), 0);
  EXPECT_FALSE(mounted());
  kill(pid, SIGKILL);  // it lives on without its file
  waitpid(pid, nullptr, 0);
}

}  // namespace
}  // namespace holdfast::monitor
