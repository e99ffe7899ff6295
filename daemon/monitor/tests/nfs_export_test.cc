// Tests nfs-export with a fake NFS server, whose files and tools are in a private mount namespace.
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "harness.h"

namespace holdfast::monitor {
namespace {

// Imitates the table of nfs-utils 2.6.
constexpr char exportfs[] = R"sh(#!/bin/sh
[ "$1" != -f ] || exit 0
client=${4%%:/*} path=/${4#*:/}
case $client in
  db) client=db.example ;;
  "["*) client=$(printf %s "$client" | tr -d '[]') ;;
  unknown) echo "exportfs: Failed to resolve unknown"; exit 0 ;;
esac
grep -q "^$path	$client(" /var/lib/nfs/etab || echo "$path	$client($3)" >>/var/lib/nfs/etab
)sh";
constexpr char table[] = "/var/lib/nfs/etab";

void write_file(const std::string& path, const std::string& text, mode_t mode = 0644) {
  std::filesystem::create_directories(std::filesystem::path(path).parent_path());
  std::ofstream(path) << text;
  chmod(path.c_str(), mode);
}

class NfsExport : public ::testing::Test {
 protected:
  static void SetUpTestSuite() {
    if (geteuid() != 0 || unshare(CLONE_NEWNS) != 0) return;
    mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr);
    for (const char* folder : {"/etc", "/run", "/var/lib", "/proc/fs", "/srv"})
      ready_ = mount("played", folder, "tmpfs", 0, nullptr) == 0;
    setenv("PATH", ("/run/bin:" + std::string(getenv("PATH"))).c_str(), 1);
  }
  void SetUp() override {
    if (!ready_) GTEST_SKIP() << "needs root to mount";
    for (const char* folder : {"/etc/exports.d", "/run/holdfast", "/var/lib/nfs", "/proc/fs/lockd"})
      std::filesystem::remove_all(folder);
    write_file("/etc/hosts", "192.0.2.5 db.example db\n");
    write_file("/etc/nsswitch.conf", "hosts: files\n");
    write_file("/proc/fs/nfsd/threads", "8\n");
    write_file("/run/bin/exportfs", exportfs, 0755);
    write_file("/run/bin/systemctl", "#!/bin/sh\necho no unit\n", 0755);
    write_file(table, "");
    std::filesystem::copy_file("/bin/sleep", "/run/bin/rpc.mountd",
                               std::filesystem::copy_options::skip_existing);
    mountd_ = fork();
    if (mountd_ == 0) {
      execl("/run/bin/rpc.mountd", "rpc.mountd", "1000", nullptr);
      _exit(1);
    }
    const std::string name = "/proc/" + std::to_string(mountd_) + "/comm";
    ASSERT_TRUE(eventually([&] { return read_text(name) == "rpc.mountd\n"; }));
  }
  void TearDown() override { end_mountd(); }
  void end_mountd() {
    if (mountd_ <= 0) return;
    kill(mountd_, SIGKILL);
    waitpid(mountd_, nullptr, 0);
    mountd_ = 0;
  }
  static Report online(MonitorProcess& m, const std::vector<std::string>& clients,
                       const std::string& mounted = "") {
    const auto edit = [&](Order& order) {
      if (!mounted.empty()) {
        auto* provider = order.add_providers();
        provider->set_name("files");
        provider->set_value("filesystem");
        provider->add_list("MountPoint=" + mounted);
      }
      auto* list = order.add_parameters();
      list->set_name("Clients");
      for (const auto& client : clients) list->add_list(client);
      order.set_is_alive_ms(50);
    };
    m.run(Order::OPEN, "nfs", "nfs-export", {{"Directory", "/srv"}}, edit);
    return m.run(Order::ONLINE, "nfs", "", {{"Directory", "/srv"}}, edit);
  }
  // Returns the exports that 'exportfs -r' would read.
  static std::string kept() {
    std::string out;
    for (const auto& file : std::filesystem::directory_iterator("/etc/exports.d"))
      out += read_text(file.path());
    return out;
  }
  static bool ready_;
  pid_t mountd_ = 0;
};
bool NfsExport::ready_ = false;

TEST_F(NfsExport, TakesClientsThatTheTableHasByAnotherName) {
  write_file(table, "/srv\tdb.example(rw)\n/srv\t2001:db8::7(rw)\n");
  MonitorProcess m({});
  const auto up = online(m, {"db", "[2001:db8::7]", "db.example", "192.0.2.0/24"});
  EXPECT_EQ(up.state(), State::ONLINE) << up.message();
  EXPECT_EQ(read_lines(table).size(), 3u);
  EXPECT_NE(kept().find("/srv db.example(rw,"), std::string::npos) << kept();
  EXPECT_EQ(m.run(Order::OFFLINE, "nfs").state(), State::OFFLINE);
  EXPECT_EQ(read_text(table), "");
  EXPECT_TRUE(std::filesystem::is_empty("/etc/exports.d"));
  const auto partly = online(m, {"unknown", "db"});
  EXPECT_EQ(partly.state(), State::ONLINE) << partly.message();
  EXPECT_EQ(read_lines(table).size(), 1u);
  EXPECT_EQ(m.run(Order::OFFLINE, "nfs").state(), State::OFFLINE);
  write_file(table, "/srv\t*(rw,no_root_squash)\n");
  EXPECT_NE(online(m, {"unknown"}).message().find("could give it more rights"), std::string::npos);
}

TEST_F(NfsExport, IsNothingWithoutTheDaemonThatLetsClientsIn) {
  MonitorProcess m({});
  const auto r = online(m, {"*"});
  ASSERT_EQ(r.state(), State::ONLINE) << r.message();
  end_mountd();
  EXPECT_TRUE(m.wait_state("nfs", State::FAILED));
  const auto refused = online(m, {"*"});
  EXPECT_NE(refused.message().find("Cannot start rpc.mountd"), std::string::npos) << refused.message();
}

TEST_F(NfsExport, TheSweepTakesBackWhatAKilledMonitorLeft) {
  ScratchDir state;
  {
    MonitorProcess m({.state_dir = state.path()});
    EXPECT_EQ(online(m, {"db", "192.0.2.0/24"}).state(), State::ONLINE);
    m.signal(SIGKILL);
    m.wait_exit();
  }
  EXPECT_EQ(read_lines(table).size(), 2u);
  EXPECT_EQ(run_sweep(state.path()), 0);
  EXPECT_EQ(read_text(table), "");
  EXPECT_TRUE(std::filesystem::is_empty("/etc/exports.d"));
}

TEST_F(NfsExport, TheCleanupKeepsTheAdministratorsExportOfTheSameDirectory) {
  write_file(table, "/srv\t198.51.100.7(ro)\n");
  ScratchDir state;
  MonitorProcess m({.state_dir = state.path()});
  EXPECT_EQ(online(m, {"192.0.2.0/24"}).state(), State::ONLINE);
  m.signal(SIGKILL);
  m.wait_exit();
  EXPECT_EQ(run_sweep(state.path()), 0);
  EXPECT_EQ(read_text(table), "/srv\t198.51.100.7(ro)\n");
}

// A client record of rpc.statd.
constexpr char noted[] = "0100007f 000186b5 00000003 00000010 0123456789abcdef0123456789abcdef 192.0.2.5 old";

// Clients answer at once.
constexpr char sm_notify[] = R"sh(#!/bin/sh
echo "$*" >>/run/notified
cat "$8"/sm/* >>/run/notified
rm "$8"/sm/*
)sh";

TEST_F(NfsExport, TheNextOwnerTellsClientsThatHadLocks) {
  const std::string grace = "/proc/fs/lockd/nlm_end_grace", client = "/var/lib/nfs/sm/192.0.2.5";
  const auto kept_holders = [] {
    std::string out;
    for (const auto& file : std::filesystem::directory_iterator("/srv")) out += read_text(file.path());
    return out;
  };
  write_file("/run/bin/sm-notify", sm_notify, 0755);
  std::filesystem::create_directories("/var/lib/nfs/sm");
  MonitorProcess m({});
  ASSERT_EQ(online(m, {"*"}, "/srv").state(), State::ONLINE);
  EXPECT_EQ(kept_holders(), "");
  write_file(client, std::string(noted) + "\n");
  EXPECT_TRUE(eventually([&] { return kept_holders().find(noted) != std::string::npos; }));
  EXPECT_EQ(m.run(Order::OFFLINE, "nfs").state(), State::OFFLINE);
  std::filesystem::remove(client);  // The record was on another node.
  ASSERT_NE(kept_holders().find(noted), std::string::npos);
  EXPECT_FALSE(std::filesystem::exists("/run/notified"));

  const std::string file = std::filesystem::directory_iterator("/srv")->path();
  write_file(file, read_text(file) + "server 127.0.0.1\nserver 192.0.2.250\n");
  write_file(grace, "N\n");
  ASSERT_EQ(online(m, {"*"}, "/srv").state(), State::ONLINE);
  EXPECT_TRUE(eventually([&] { return read_text("/run/notified").find(noted) != std::string::npos; }));
  EXPECT_NE(read_text("/run/notified").find("-v 127.0.0.1 -P"), std::string::npos);
  EXPECT_EQ(read_text(grace), "N\n") << "they take up their locks now";
  EXPECT_TRUE(eventually([&] { return read_text(grace) == "Y"; }, 40000));
  EXPECT_TRUE(eventually([&] { return kept_holders().find(noted) == std::string::npos; }));
}

TEST_F(NfsExport, NothingIsExportedAfterAPowerCut) {
  MonitorProcess m({});
  EXPECT_EQ(online(m, {"db"}).state(), State::ONLINE);
  EXPECT_NE(kept(), "");
  m.signal(SIGKILL);
  m.wait_exit();
  std::filesystem::remove_all("/run/holdfast");  // A reboot clears this directory.
  EXPECT_EQ(kept(), "");
  ScratchDir state;
  EXPECT_EQ(run_sweep(state.path()), 0);
  EXPECT_TRUE(std::filesystem::is_empty("/etc/exports.d"));
}

TEST_F(NfsExport, TheSweepTakesBackWhatAnEarlierReleaseLeftAtAPowerCut) {
  const std::string old = "/etc/exports.d/holdfast-0123.exports", own = "/etc/exports.d/own.exports";
  for (const auto& file : {old, own}) {
    write_file(file, "# While this node has it; made by Holdfast.\n/srv db.example(rw,fsid=1)\n");
    const timespec long_ago[2] = {{1, 0}, {1, 0}};
    utimensat(AT_FDCWD, file.c_str(), long_ago, 0);
  }
  write_file("/etc/exports.d/holdfast-4567.exports", "/srv 192.0.2.7(rw)\n");  // A live monitor owns it.
  write_file(table, "/srv\tdb.example(rw)\n/srv\t192.0.2.7(rw)\n");
  ScratchDir state;
  EXPECT_EQ(run_sweep(state.path()), 0);
  EXPECT_EQ(read_text(table), "/srv\t192.0.2.7(rw)\n");
  EXPECT_FALSE(std::filesystem::exists(old));
  EXPECT_TRUE(std::filesystem::exists(own)) << "an administrator's";
}

}  // namespace
}  // namespace holdfast::monitor
