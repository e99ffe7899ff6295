#include "resources/common/containers/outside.h"

#include <gtest/gtest.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "base/time/clock.h"
#include "resources/common/containers/clients/engine_sockets.h"
#include "resources/common/containers/clients/request.h"
#include "resources/common/containers/containers.h"
#include "resources/common/containers/control_group.h"

namespace holdfast::units {
namespace {

using Words = std::vector<std::string>;

const std::string id(64, 'a'), other_id(64, 'b');

Request asked(const Words& argv) {
  auto request = read_request(argv);
  EXPECT_TRUE(request) << argv[0] << " " << argv[1];
  return request.value_or(Request());
}

TEST(Engine, KnowsWhoTalksToIt) {
  const std::string path = std::filesystem::temp_directory_path() / ("engine-" + std::to_string(getpid()));
  sockaddr_un address{AF_UNIX, {}};
  path.copy(address.sun_path, sizeof address.sun_path - 1);
  const auto* at = reinterpret_cast<const sockaddr*>(&address);
  const int engine = socket(AF_UNIX, SOCK_STREAM, 0), client = socket(AF_UNIX, SOCK_STREAM, 0);
  ASSERT_EQ(bind(engine, at, sizeof address), 0);
  ASSERT_EQ(listen(engine, 1), 0);
  const EngineSockets engines = {{path, "Docker"}};
  EXPECT_TRUE(talk_to_engines({getpid()}, engines).empty());
  ASSERT_EQ(connect(client, at, sizeof address), 0);
  const int accepted = accept(engine, nullptr, nullptr);
  EXPECT_EQ(talk_to_engines({getpid()}, engines), (std::map<pid_t, std::string>{{getpid(), "Docker"}}));
  EXPECT_TRUE(talk_to_engines({getppid()}, engines).empty());
  for (const int fd : {engine, client, accepted}) close(fd);
  EXPECT_TRUE(talk_to_engines({getpid()}, engines).empty());
  std::filesystem::remove(path);
}

TEST(Request, OfDocker) {
  Request r = asked({"/usr/bin/docker", "-H", "unix:///run/d.sock", "run", "--rm", "-it", "-p", "80:80",
                     "--name", "web", "-v/a:/b", "--net=host", "nginx:1", "sh", "--name", "no"});
  EXPECT_EQ(r.names, Words{"web"});
  EXPECT_EQ(r.image, "nginx:1");
  EXPECT_EQ(r.command, (Words{"sh", "--name", "no"}));
  EXPECT_EQ(asked({"docker", "container", "run", "--cidfile=/run/c", "x"}).id_file, "/run/c");
  EXPECT_EQ(asked({"docker", "start", "-a", "one", "two"}).names, (Words{"one", "two"}));
  EXPECT_TRUE(asked({"docker", "run", "x"}).names.empty());
  EXPECT_FALSE(asked({"docker", "compose", "up"}).advice.empty());
  for (const Words& argv : {Words{"docker"}, Words{"docker", "ps"}, Words{"docker", "stop", "web"},
                            Words{"docker", "compose", "down"}, Words{"dockerd", "run"}, Words{}})
    EXPECT_FALSE(read_request(argv));
}

TEST(Request, OfPodmanThatKeepsItInTheGroup) {
  EXPECT_FALSE(read_request({"podman", "run", "--cgroups=split", "x"}));
  EXPECT_FALSE(read_request({"podman", "run", "--cgroups", "disabled", "x"}));
  Request r = asked({"podman", "run", "--cgroups=no-conmon", "--pull", "x", "y"});
  EXPECT_EQ(r.image, "x");
}

TEST(Request, OfLibvirtAndSystemd) {
  EXPECT_EQ(asked({"virsh", "--connect=qemu:///system", "--quiet", "start", "vm1"}).names, Words{"vm1"});
  EXPECT_EQ(asked({"virsh", "-c", "qemu:///system", "create", "/etc/vm.xml"}).description, "/etc/vm.xml");
  EXPECT_FALSE(read_request({"virsh", "destroy", "vm1"}));
  EXPECT_EQ(asked({"systemd-run", "-q", "--unit=job", "-p", "Nice=5", "sleep", "1"}).names,
            Words{"job.service"});
  EXPECT_TRUE(asked({"systemd-run", "sleep", "--unit=x"}).names.empty());
  EXPECT_EQ(asked({"systemd-run", "--on-clock-change", "-u", "job.timer", "true"}).names,
            std::vector<std::string>{"job.service"});
  EXPECT_TRUE(asked({"systemd-run", "--unit=installed", "--on-active=5"}).names.empty());
  for (const char* escaped : {"my app", "../job"})
    EXPECT_TRUE(asked({"systemd-run", "--unit", escaped, "true"}).names.empty()) << escaped;
  EXPECT_FALSE(read_request({"systemd-run", "--scope", "sleep", "1"})) << "the client itself becomes it";
  EXPECT_FALSE(read_request({"systemd-run", "--user", "sleep", "1"}));
}

TEST(Containers, HaveTheirIdInTheNameOfTheirGroup) {
  const std::string top = "/sys/fs/cgroup/system.slice";
  EXPECT_EQ(container_id(top + "/docker-" + id + ".scope"), id);
  EXPECT_EQ(container_id(top + "/libpod-" + id + ".scope"), id);
  EXPECT_EQ(container_id("/sys/fs/cgroup/docker/" + id), id);
  EXPECT_EQ(container_id(top + "/libpod-conmon-" + id + ".scope"), "");
  EXPECT_EQ(container_id(top + "/docker.service"), "");
}

TEST(Containers, AreTheOnesThatWereAskedFor) {
  auto docker = read_inspection(id + "\t/web\talways\tfalse\tnginx\t[\"sh\",\"-c\",\"a b\"]\n" + other_id +
                                    "\t/db\t\ttrue\tpostgres\tnull\nError: No such container: x\n",
                                false);
  ASSERT_EQ(docker.size(), 2u);
  EXPECT_EQ(end_command("/usr/bin/docker", docker[0]), (Words{"/usr/bin/docker", "stop", "-t", "0", id}));
  EXPECT_EQ(end_command("/usr/bin/docker", docker[1]), (Words{"/usr/bin/docker", "rm", "-f", docker[1].id}));
  EXPECT_TRUE(fits(docker[0], asked({"docker", "run", "--name", "web", "nginx"}), {}));
  EXPECT_FALSE(fits(docker[1], asked({"docker", "run", "--name", "web", "nginx"}), {}));
  EXPECT_TRUE(fits(docker[0], asked({"docker", "start", "aaaaaaaaaaaa"}), {}));
  EXPECT_FALSE(fits(docker[0], asked({"docker", "start", "aa"}), {})) << "may be a name";
  EXPECT_TRUE(fits(docker[0], asked({"docker", "run", "nginx", "sh", "-c", "a b"}), {}));
  EXPECT_FALSE(fits(docker[0], asked({"docker", "run", "nginx", "sh"}), {}));
  EXPECT_TRUE(fits(docker[1], asked({"docker", "run", "postgres"}), {}));

  const Words line = {"podman", "run", "--rm", "web"};
  auto podman = read_inspection(
      id + "\tnifty\tno\ttrue\tlocalhost/web:latest\t[\"podman\",\"run\",\"--rm\",\"web\"]\n", true);
  ASSERT_EQ(podman.size(), 1u);
  EXPECT_TRUE(fits(podman[0], asked(line), line));
  EXPECT_FALSE(fits(podman[0], asked({"podman", "run", "web"}), {"podman", "run", "web"}));
}

// An engine that knows one container, and does not get to the other before it is asked again.
class EngineTest : public ::testing::Test {
 protected:
  void SetUp() override {
    if (ControlGroup::root().empty() || !container_.make()) GTEST_SKIP() << "needs to make control groups";
    StartContainer();
    // A shell of that name, which runs its verbs as scripts: the program of a process is not that of its
    // script.
    std::filesystem::copy_file("/bin/dash", client_);
    before_ = std::filesystem::current_path();
    std::filesystem::current_path(folder_);
    std::ofstream("run") << "(sleep 30; :)\n";  // a second process with the same words
    std::ofstream("rm") << ":\n";
    std::ofstream("inspect") << "if mkdir asked 2>/dev/null; then\n"
                             << "  echo 'Error: No such container: " << other_id
                             << "'; echo 'context deadline exceeded'; exit 1\nfi\n"
                             << "printf '" << id << "\\t/web\\tno\\ttrue\\ttiny\\t[\"sleep\",\"60\"]\\n'\n";
  }
  void StartContainer() {
    process_ = fork();
    if (process_ == 0) {
      execlp("sleep", "sleep", "60", nullptr);
      _exit(1);
    }
    ASSERT_TRUE(container_.add(process_));
  }
  void TearDownContainer() {
    if (process_ <= 0) return;
    kill(process_, SIGKILL);
    waitpid(process_, nullptr, 0);
  }
  void TearDown() override {
    TearDownContainer();
    (void)container_.remove();
    if (!before_.empty()) std::filesystem::current_path(before_);
    std::filesystem::remove_all(folder_);
  }
  std::string request(const std::string& name) const {
    return R"([")" + client_ + R"(", "docker", 1, "docker", "run", "--name", ")" + name + R"(", "tiny"])";
  }
  static Status end(const std::string& note) {
    HOLDFAST_TRY(auto outside, Outside::of_request(note));
    Status killed = outside->kill(Duration::seconds(20));
    EXPECT_EQ(outside->warning(), "");
    outside->thaw();
    return killed;
  }
  bool lives() const { return waitpid(process_, nullptr, WNOHANG) == 0; }

  const std::string folder_ = [] {
    char name[] = "/tmp/holdfast-engine-XXXXXX";
    return std::string(mkdtemp(name));
  }();
  const std::string client_ = folder_ + "/docker";
  std::filesystem::path before_;
  const ControlGroup container_ = ControlGroup::at(ControlGroup::root() + "/docker-" + id + ".scope");
  pid_t process_ = 0;
};

TEST_F(EngineTest, WhatAKilledClientAskedForIsEndedThoughItsEngineAnswersLate) {
  const Status ended = end(request("web"));
  EXPECT_TRUE(ended) << ended.error().text();
  EXPECT_FALSE(lives());
  process_ = 0;
}

TEST_F(EngineTest, AFailedStopNamesTheEngineThatHangs) {
  std::ofstream("rm") << "sleep 60\n";
  const Status ended = end(request("web"));
  ASSERT_FALSE(ended);
  const std::string text = ended.error().text();
  for (const char* part : {"container web may still run", "docker rm' failed", "Check the container engine"})
    EXPECT_NE(text.find(part), std::string::npos) << text;
}

TEST_F(EngineTest, OneWithoutANameIsFoundByWhatItRuns) {
  const std::string words =
      R"([")" + client_ + R"(", "docker", 1, "docker", "run", "--rm", "tiny", "sleep", )";
  EXPECT_TRUE(end(words + R"("61"])"));
  EXPECT_TRUE(lives());
  EXPECT_TRUE(end(words + R"("60"])"));
  EXPECT_FALSE(lives());
  process_ = 0;
}

TEST_F(EngineTest, AClientThatForksIsNotTwo) {
  const ControlGroup unit =
      ControlGroup::at(ControlGroup::root() + "/holdfast-unit-test-" + std::to_string(getpid()));
  ASSERT_TRUE(unit.make());
  const pid_t asks = fork();
  if (asks == 0) {
    raise(SIGSTOP);  // Its children must be in the group too.
    execl(client_.c_str(), "docker", "run", "tiny", "sleep", "60", nullptr);
    _exit(1);
  }
  ASSERT_EQ(waitpid(asks, nullptr, WUNTRACED), asks);
  EXPECT_TRUE(unit.add(asks));
  kill(asks, SIGCONT);
  // The container comes after whoever asks for it.
  TearDownContainer();
  StartContainer();
  const auto nothing = [](auto&&...) {};
  Outside outside({unit.path(), [] { return std::string(); }, nothing, nothing});
  const Instant until = uptime_now() + Duration::seconds(20);
  while (outside.running().empty() && uptime_now() < until) usleep(20'000);
  EXPECT_EQ(outside.running(), "container web") << outside.warning();
  unit.kill_all();
  waitpid(asks, nullptr, 0);
  EXPECT_TRUE(outside.kill(Duration::seconds(5)));
  EXPECT_FALSE(lives());
  process_ = 0;
  while (!unit.remove() && uptime_now() < until + Duration::seconds(10)) usleep(10'000);
}

TEST_F(EngineTest, WhatMayBeAnothersStaysHeldForThat) {
  auto one = Outside::of_request(request("db")), other = Outside::of_request(request("web"));
  ASSERT_TRUE(one && other);
  EXPECT_TRUE((*one)->kill(Duration::seconds(20)));
  (*one)->thaw();
  EXPECT_TRUE(container_.frozen() || !container_.populated());
  EXPECT_TRUE((*other)->kill(Duration::seconds(20)));
  EXPECT_FALSE(lives());
  process_ = 0;
}

TEST_F(EngineTest, WhatOthersAskedForRunsOn) {
  EXPECT_TRUE(end(request("db")));
  EXPECT_TRUE(lives());
  EXPECT_FALSE(container_.frozen());
}

}  // namespace
}  // namespace holdfast::units
