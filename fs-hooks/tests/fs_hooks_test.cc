#include <fcntl.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <functional>
#include <thread>
#include <utility>

#include "base/time/clock.h"
#include "fs-hooks/dismount/dismount.h"
#include "fs-hooks/dismount/hidden.h"
#include "fs-hooks/mounts/fstab.h"
#include "fs-hooks/mounts/mount_calls.h"
#include "fs-hooks/nfs/exports.h"

namespace holdfast::fs {
namespace {

TEST(Mounts, ParsesMountinfo) {
  auto mounts = parse_mountinfo(
      "36 35 98:0 /mnt1 /mnt\\0402 rw,noatime master:1 - ext3 /dev/root rw,errors=continue\n"
      "37 35 8:17 / /data rw - ext4 /dev/sdb1 ro,relatime\n"
      "garbage\n");
  ASSERT_EQ(mounts.size(), 2u);
  EXPECT_EQ(mounts[0].mount_point, "/mnt 2");
  EXPECT_EQ(mounts[0].root, "/mnt1");
  EXPECT_FALSE(mounts[0].read_only);
  EXPECT_EQ(device_number_text(mounts[1].device), "8:17");
  EXPECT_TRUE(mounts[1].read_only);
  EXPECT_FALSE(parse_device_number("8"));
  EXPECT_FALSE(parse_device_number("8:1x"));
}

TEST(Mounts, AreFoundHoweverTheirPathIsWritten) {
  char name[] = "/tmp/holdfast-paths-XXXXXX";
  const std::string folder = std::filesystem::canonical(mkdtemp(name));
  std::filesystem::create_directory(folder + "/real");
  std::filesystem::create_directory_symlink("real", folder + "/link");
  for (const char* written : {"/real", "//real", "/./real", "/real//", "/link", "/link/"})
    EXPECT_EQ(real_path(folder + written), folder + "/real") << written;
  EXPECT_EQ(real_path(folder + "/link//new/"), folder + "/real/new");
  EXPECT_EQ(real_path("/"), "/");

  const std::string fstab = folder + "/fstab";
  std::ofstream(fstab) << "# a comment\nUUID=1 none swap sw\nUUID=2 " << folder
                       << "/link/. ext4 noauto 0 0\n";
  EXPECT_EQ(fstab_line(folder + "//real", false, fstab), 3);
  EXPECT_EQ(fstab_line(folder + "/real", true, fstab), 0);
  EXPECT_EQ(fstab_line(folder, false, fstab), 0);
  std::filesystem::remove_all(folder);
}

TEST(Exports, ParsesWhatTheServerHolds) {
  auto exports = parse_exports(
      "#path domain(flags)\n"
      "/srv/my\\040data\t192.0.2.0/24(rw,root_squash,sync,sec=1)\n"
      "# /gone\t*(no_subtree_check)\n"
      "/srv\t*(ro)\n");
  ASSERT_EQ(exports.size(), 2u);
  EXPECT_EQ(exports[0].path, "/srv/my data");
  EXPECT_EQ(exports[0].client, "192.0.2.0/24");
  EXPECT_EQ(exports[1].client, "*");
}

// A tmpfs of its own, and children that hold it in various ways.
class Tmpfs : public ::testing::Test {
 protected:
  void SetUp() override {
    if (geteuid() != 0) GTEST_SKIP() << "needs root to mount";
    char name[] = "/tmp/holdfast-fs-XXXXXX";
    point_ = mkdtemp(name);
    ASSERT_EQ(mount("tmpfs", point_.c_str(), "tmpfs", 0, "size=1m"), 0);
    struct stat s {};
    ASSERT_EQ(stat(point_.c_str(), &s), 0);
    device_ = s.st_dev;
  }
  void TearDown() override {
    for (pid_t pid : children_) {
      kill(pid, SIGKILL);
      waitpid(pid, nullptr, 0);
    }
    while (!point_.empty() && umount2(point_.c_str(), MNT_DETACH) == 0) {
    }
    if (!point_.empty()) rmdir(point_.c_str());
  }
  // Runs `hold` in a child that then lives on, or waits for a signal; returns when it holds.
  pid_t holder(const std::function<void()>& hold, const std::function<void()>& live = {}) {
    int ready[2];
    EXPECT_EQ(pipe(ready), 0);
    pid_t pid = fork();
    if (pid == 0) {
      close(ready[0]);
      hold();
      (void)!write(ready[1], "x", 1);
      close(ready[1]);
      if (live) live();
      while (true) pause();
    }
    close(ready[1]);
    char c;
    EXPECT_EQ(read(ready[0], &c, 1), 1);
    close(ready[0]);
    children_.push_back(pid);
    return pid;
  }
  std::string point_;
  dev_t device_ = 0;
  std::vector<pid_t> children_;
};

TEST_F(Tmpfs, FindsEveryKindOfHolder) {
  std::string file = point_ + "/file", program = point_ + "/sleep";
  ASSERT_EQ(system(("cp /bin/sleep " + program).c_str()), 0);
  pid_t opener = holder([&] { open(file.c_str(), O_RDWR | O_CREAT, 0600); });
  pid_t dweller = holder([&] { (void)!chdir(point_.c_str()); });
  pid_t mapper = holder([&] {
    int fd = open(file.c_str(), O_RDWR | O_CREAT, 0600);
    (void)!ftruncate(fd, 4096);
    mmap(nullptr, 4096, PROT_READ, MAP_SHARED, fd, 0);
    close(fd);
  });
  pid_t runner = fork();
  if (runner == 0) {
    execl(program.c_str(), "sleep", "1000", nullptr);
    _exit(1);
  }
  children_.push_back(runner);
  auto how = [&](pid_t pid) -> std::string {
    for (const auto& h : find_holders(device_))
      if (h.process.pid == pid) return h.how;
    return "";
  };
  while (how(runner) != "executable") usleep(1000);
  EXPECT_EQ(how(opener), "open file");
  EXPECT_EQ(how(dweller), "current directory");
  EXPECT_EQ(how(mapper), "mapping");
  EXPECT_EQ(find_holders(device_).size(), 4u);
}

TEST_F(Tmpfs, FindsADescriptorThatNobodyHasReceivedYet) {
  const std::string file = point_ + "/file";
  int ends[2];
  pid_t pid = holder([&] {
    signal(SIGTERM, SIG_IGN);
    if (socketpair(AF_UNIX, SOCK_STREAM, 0, ends) != 0) _exit(1);
    const int fd = open(file.c_str(), O_RDWR | O_CREAT, 0600);
    alignas(cmsghdr) char control[CMSG_SPACE(sizeof fd)] = {};
    char data[] = "text before it, and with it";
    iovec part{data, sizeof data};
    msghdr message{};
    message.msg_iov = &part;
    message.msg_iovlen = 1;
    if (sendmsg(ends[0], &message, 0) < 0) _exit(1);
    message.msg_control = control;
    message.msg_controllen = sizeof control;
    cmsghdr* c = CMSG_FIRSTHDR(&message);
    c->cmsg_level = SOL_SOCKET;
    c->cmsg_type = SCM_RIGHTS;
    c->cmsg_len = CMSG_LEN(sizeof fd);
    memcpy(CMSG_DATA(c), &fd, sizeof fd);
    if (sendmsg(ends[0], &message, 0) < 0) _exit(1);
    close(fd);
  });
  EXPECT_TRUE(find_holders(device_).empty());
  auto hidden = find_hidden_holders(device_);
  ASSERT_EQ(hidden.size(), 1u);
  EXPECT_EQ(hidden[0].process.pid, pid);
  EXPECT_EQ(hidden[0].how, "descriptor in a socket");
  DismountSettings settings;
  settings.ask = settings.take = Duration::milliseconds(20);
  auto outcome = dismount(device_, settings);
  ASSERT_TRUE(outcome) << outcome.error().text();
  EXPECT_TRUE(is_gone(device_));
}

TEST_F(Tmpfs, CleanWhenNobodyHoldsIt) {
  auto outcome = dismount(device_, {});
  ASSERT_TRUE(outcome) << outcome.error().text();
  EXPECT_FALSE(outcome->forced);
  EXPECT_TRUE(is_gone(device_));
}

// Each lives on. What it finds out goes through a pipe.
TEST_F(Tmpfs, TakesFilesFromThoseWhoLiveOn) {
  int said[2];
  ASSERT_EQ(pipe(said), 0);
  const std::string file = point_ + "/file";
  auto say = [&](const char* text) { (void)!write(said[1], text, 1); };
  auto stubborn = [&](const std::function<void(int fd)>& live) {
    int fd = -1;
    holder(
        [&] {
          prctl(PR_SET_PDEATHSIG, SIGKILL);
          signal(SIGTERM, SIG_IGN);
          fd = open((file + std::to_string(getpid())).c_str(), O_RDWR | O_CREAT, 0600);
          (void)!ftruncate(fd, 4096);
        },
        [&] { live(fd); });
  };
  stubborn([&](int fd) {
    while (pwrite(fd, "x", 1, 0) == 1) usleep(100);
    say(errno == EBADF || errno == EIO ? "w" : "?");
  });
  int directory = -1;
  holder(
      [&] {
        signal(SIGTERM, SIG_IGN);
        directory = open(point_.c_str(), O_RDONLY | O_DIRECTORY);
      },
      [&] {
        while (fsync(directory) == 0) usleep(100);
        const std::string link = "/proc/self/fd/" + std::to_string(directory);
        const bool leads_nowhere = openat(directory, ".", O_RDONLY) < 0 &&
                                   openat(directory, "..", O_RDONLY) < 0 && fchdir(directory) < 0 &&
                                   open(link.c_str(), O_RDONLY) < 0;
        say(leads_nowhere ? "d" : "?");
      });
  static int bus_pipe;
  bus_pipe = said[1];
  stubborn([&](int fd) {
    auto* area = static_cast<volatile char*>(mmap(nullptr, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0));
    signal(SIGBUS, [](int) {
      (void)!write(bus_pipe, "b", 1);
      while (true) pause();
    });
    while (true) area[0] = area[0] + 1;
  });
  DismountSettings settings;
  settings.ask = Duration::milliseconds(20);
  settings.kill = {};
  auto outcome = dismount(device_, settings);
  ASSERT_TRUE(outcome) << outcome.error().text();
  EXPECT_TRUE(is_gone(device_));
  EXPECT_NE(outcome->text.find("access revoked"), std::string::npos) << outcome->text;
  close(said[1]);
  std::string heard;
  pollfd ready{said[0], POLLIN, 0};
  for (char c; heard.size() < 3 && poll(&ready, 1, 10'000) == 1 && read(said[0], &c, 1) == 1;) heard += c;
  std::sort(heard.begin(), heard.end());
  EXPECT_EQ(heard, "bdw");
  for (pid_t pid : children_) EXPECT_EQ(waitpid(pid, nullptr, WNOHANG), 0) << "it is alive";
}

TEST_F(Tmpfs, NeverMovesAWorkingDirectoryToAnotherPlace) {
  const pid_t pid = holder([&] {
    signal(SIGTERM, SIG_IGN);
    (void)!chdir(point_.c_str());
  });
  const auto outcome = dismount(device_, {.ask = {}});
  ASSERT_TRUE(outcome) << outcome.error().text();
  EXPECT_NE(access(("/proc/" + std::to_string(pid) + "/cwd/.").c_str(), F_OK), 0);
  EXPECT_NE(outcome->text.find("pid " + std::to_string(pid)), std::string::npos) << outcome->text;
}

TEST_F(Tmpfs, FindsABoundSocket) {
  holder([&] {
    sockaddr_un address{AF_UNIX, ""};
    (point_ + "/socket").copy(address.sun_path, sizeof address.sun_path - 1);
    if (bind(socket(AF_UNIX, SOCK_STREAM, 0), reinterpret_cast<sockaddr*>(&address), sizeof address) != 0)
      _exit(1);
  });
  const auto outcome = dismount(device_, {});
  ASSERT_TRUE(outcome) << outcome.error().text();
  EXPECT_NE(outcome->text.find("bound socket"), std::string::npos) << outcome->text;
}

TEST_F(Tmpfs, FindsAThreadWithItsOwnDirectoryAfterTheMainThreadExited) {
  const pid_t pid = holder(
      [&] {
        (void)!chdir(point_.c_str());
        std::thread(pause).detach();
        if (unshare(CLONE_FS) != 0 || chdir("/") != 0) _exit(1);
      },
      [] { syscall(SYS_exit, 0); });
  while (read_process(pid)->state != 'Z') usleep(1000);
  EXPECT_EQ(find_holders(device_).size(), 1u);
  const auto outcome = dismount(device_, {});
  EXPECT_TRUE(outcome) << outcome.error().text();
}

TEST_F(Tmpfs, DoesNotActOnAnotherFileSystemAtItsMountPoint) {
  ASSERT_EQ(mount("tmpfs", point_.c_str(), "tmpfs", 0, "size=1m"), 0);
  std::ofstream(point_ + "/other") << "x";
  const Duration limit = Duration::seconds(10);
  EXPECT_FALSE(unmount_all(device_, MNT_DETACH, limit));
  EXPECT_TRUE(std::filesystem::exists(point_ + "/other"));
  ASSERT_TRUE(dismount(device_, {}));
  EXPECT_TRUE(is_gone(device_));
}

// The kernel holds a file system in the same way just after an export has ended.
TEST_F(Tmpfs, CleanWhenItsUseEndsByItself) {
  int held = open(point_.c_str(), O_RDONLY | O_CLOEXEC);
  DismountSettings settings;
  settings.progress = [&](const std::string&) { close(std::exchange(held, -1)); };
  auto outcome = dismount(device_, settings);
  ASSERT_TRUE(outcome) << outcome.error().text();
  EXPECT_EQ(held, -1);
  EXPECT_FALSE(outcome->forced);
  EXPECT_EQ(outcome->text, "");
}

TEST_F(Tmpfs, AsksThenKills) {
  std::string file = point_ + "/file";
  pid_t meek = holder([&] { open(file.c_str(), O_RDWR | O_CREAT, 0600); });
  pid_t stubborn = holder([&] {
    signal(SIGTERM, SIG_IGN);
    (void)!chdir(point_.c_str());
  });
  DismountSettings settings;
  settings.ask = Duration::milliseconds(200);
  settings.take = {};
  auto outcome = dismount(device_, settings);
  ASSERT_TRUE(outcome) << outcome.error().text();
  EXPECT_TRUE(outcome->forced);
  EXPECT_NE(outcome->text.find(std::to_string(stubborn)), std::string::npos) << outcome->text;
  EXPECT_TRUE(is_gone(device_));
  int status = 0;
  waitpid(meek, &status, 0);
  EXPECT_EQ(WTERMSIG(status), SIGTERM);
  waitpid(stubborn, &status, 0);
  EXPECT_EQ(WTERMSIG(status), SIGKILL);
  children_.clear();
}

TEST_F(Tmpfs, NamesWhoHoldsOnlyWhatLiesOnIt) {
  const std::string merged = point_ + "-merged", upper = point_ + "/upper", work = point_ + "/work";
  for (const auto& folder : {merged, upper, work}) ASSERT_EQ(mkdir(folder.c_str(), 0700), 0);
  const std::string layers = "lowerdir=/usr/share,upperdir=" + upper + ",workdir=" + work;
  if (mount("overlay", merged.c_str(), "overlay", 0, layers.c_str()) != 0) {
    rmdir(merged.c_str());
    GTEST_SKIP() << "this kernel mounts no overlay here: " << strerror(errno);
  }
  pid_t above = holder([&] { open((merged + "/held").c_str(), O_RDWR | O_CREAT, 0600); });
  auto outcome = dismount(device_, {});
  umount2(merged.c_str(), MNT_DETACH);
  rmdir(merged.c_str());
  ASSERT_TRUE(outcome) << outcome.error().text();
  EXPECT_TRUE(outcome->forced);
  EXPECT_NE(outcome->text.find("pid " + std::to_string(above)), std::string::npos)
      << "\"" << outcome->text << "\"";
}

TEST_F(Tmpfs, NamesItselfButNeverKillsItself) {
  int fd = open((point_ + "/mine").c_str(), O_RDWR | O_CREAT, 0600);
  DismountSettings settings;
  settings.ask = settings.kill = Duration::milliseconds(50);
  auto outcome = dismount(device_, settings);
  ASSERT_FALSE(outcome);
  EXPECT_EQ(outcome.error().code, ErrorCode::busy);
  EXPECT_NE(outcome.error().message.find("pid " + std::to_string(getpid())), std::string::npos)
      << outcome.error().message;
  settings.detach = true;
  outcome = dismount(device_, settings);
  ASSERT_TRUE(outcome);
  EXPECT_TRUE(outcome->detached);
  close(fd);
}

TEST_F(Tmpfs, FindsMountsInOtherNamespaces) {
  pid_t other = holder([&] {
    unshare(CLONE_NEWNS);
    mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr);
  });
  ASSERT_EQ(umount2(point_.c_str(), 0), 0) << "succeeds here, but the file system lives on over there";
  EXPECT_FALSE(is_gone(device_));
  auto foreign = find_foreign_mounts(device_);
  ASSERT_EQ(foreign.size(), 1u);
  EXPECT_EQ(foreign[0].pid, other);
  auto outcome = dismount(device_, {});
  ASSERT_TRUE(outcome) << outcome.error().text();
  EXPECT_TRUE(is_gone(device_));
}

}  // namespace
}  // namespace holdfast::fs
