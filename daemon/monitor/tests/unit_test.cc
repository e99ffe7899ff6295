// systemd-unit beside a real systemd (in_systemd.sh): every type of service, failure, hold, what a killed
// monitor leaves, and the shutdown of the machine.
#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <fstream>
#include <future>

#include "base/process/process.h"
#include "harness.h"

namespace holdfast::monitor {
namespace {

std::string output_of(const std::string& command) {
  auto done = run_program({"/bin/sh", "-c", command}, Duration::seconds(20));
  return done ? done->output : done.error().text();
}

void write_unit(const std::string& name, const std::string& text) {
  std::ofstream(std::string("/run/units/") + name) << text;
}

// Creates launcher.service, which calls systemd-run with these arguments and ignores its exit status.
void write_launcher(const std::string& arguments) {
  // In this namespace the monitor polls, and could miss a short call. The lab tests calls without this delay.
  std::ofstream("/run/systemd-run") << "#!/bin/sh\nsleep 0.1\nexec systemd-run \"$@\"\n";
  output_of("chmod +x /run/systemd-run");
  write_unit(
      "launcher.service",
      "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=-/run/systemd-run -q " + arguments + "\n");
  output_of("systemctl daemon-reload");
}

class SystemdUnit : public ::testing::Test {
 protected:
  static void SetUpTestSuite() {
    write_unit("simple.service", "[Service]\nExecStart=/bin/sleep 1000\n");
    write_unit("forking.service", "[Service]\nType=forking\nExecStart=/bin/sh -c 'sleep 1000 &'\n");
    write_unit("notify.service",
               "[Service]\nType=notify\nNotifyAccess=all\nExecStart=/bin/sh -c 'sleep 1.2; systemd-notify "
               "--ready; exec sleep "
               "1000'\n");
    write_unit("oneshot.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n");
    write_unit("fleeting.service", "[Service]\nType=oneshot\nExecStart=/bin/true\n");
    write_unit("broken.service",
               "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh -c 'exit 3'\n");
    write_unit("unwanted.service",
               "[Unit]\nConditionPathExists=/nosuch\n[Service]\nExecStart=/bin/sleep 1000\n");
    write_unit(
        "needy.service",
        "[Unit]\nRequires=broken.service\nAfter=broken.service\n[Service]\nExecStart=/bin/sleep 1000\n");
    write_unit(
        "slow.service",
        "[Service]\nTimeoutStartSec=infinity\nExecStartPre=/bin/sleep 1000\nExecStart=/bin/sleep 1000\n");
    write_unit("stubborn.service",
               "[Service]\nType=notify\nNotifyAccess=all\nExecStart=/bin/sh -c 'trap \"\" TERM; "
               "systemd-notify --ready; while :; do "
               "sleep 0.05; done'\n");
    write_unit("returning.service", "[Service]\nRestart=always\nRestartSec=0\nExecStart=/bin/sleep 1000\n");
    write_unit("untidy.service",
               "[Service]\nKillMode=process\nExecStart=/bin/sh -c 'setsid sleep 4321 & exec sleep 1000'\n");
    write_unit("called.service", "[Service]\nExecStart=/bin/sleep 1000\n");
    write_unit("called.socket", "[Socket]\nListenStream=/run/called\n");
    write_unit("booting.service",
               "[Service]\nExecStart=/bin/sleep 1000\n[Install]\nWantedBy=default.target\n");
    write_unit("umbrella.service",
               "[Unit]\nWants=pulled.service\n[Service]\nType=oneshot\nExecStart=/bin/true\n[Install]\n"
               "WantedBy=default.target\n");
    write_unit("pulled.service", "[Service]\nExecStart=/bin/sleep 1000\n");
    // Its life can be seen: it writes a line each time that it runs.
    const std::string living = "while :; do echo >>/run/life; sleep 0.01; done'\n";
    write_unit("living.service",
               "[Service]\nExecStart=/bin/sh -c '" + living + "ExecReload=/bin/sleep 0.2\n");
    const std::string often = "[Timer]\nOnActiveSec=100ms\nOnUnitInactiveSec=100ms\nAccuracySec=1ms\n";
    write_unit("dump.timer", often);
    write_unit("dump.service",
               "[Unit]\nRequires=dump.timer\n[Service]\nType=oneshot\nExecStart=/bin/sh -c '" + living);
    write_unit("brief.timer", often);
    write_unit("brief.service",
               "[Unit]\nStartLimitIntervalSec=0\n[Service]\nType=oneshot\nExecStart=/bin/sh -c 'echo "
               ">>/run/life; test ! -e /run/spoiled'\n");
    write_unit("rare.timer", "[Timer]\nOnActiveSec=1h\nUnit=living.service\n");
    write_unit("enabled.timer", often + "Unit=idle.service\n[Install]\nWantedBy=default.target\n");
    write_unit("idle.service", "[Service]\nExecStart=/bin/true\n");
    write_unit("jobless.timer", often);
    write_unit("odd.timer", often + "Unit=basic.target\n");
    write_unit("numbered@.service", "[Service]\nExecStart=/bin/sleep 1000\n");
    write_unit("scoped.service",
               "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh -c 'systemd-run -q --scope "
               "--unit=apart /bin/sh -c \"while :; do echo >>/run/life; sleep 0.01; done\" & sleep 0.3'\n");
    write_unit("delegating.service",
               "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=systemd-run -q --unit=apart -p "
               "Restart=always -p RestartSec=0 /bin/sh -c '" +
                   living);
    write_unit("naming.service",
               "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=systemd-run -q --unit=named -p "
               "'ExecStopPost=/bin/sleep 0.2' /bin/sh -c '" +
                   living);
    write_unit("fleeing.service",
               "[Service]\nExecStart=/bin/sh -c 'mkdir -p /sys/fs/cgroup/elsewhere; echo $$$$ "
               ">/sys/fs/cgroup/elsewhere/cgroup.procs; " +
                   living);
    // What libvirt does for its client: the machine is no descendant of that.
    std::ofstream("/run/virsh") << "#!/bin/sh\nsetsid systemd-run -q --scope --slice=machine "
                                   "--unit='machine-qemu\\x2d1\\x2dvm1' /bin/sh -c 'while :; do echo "
                                   ">>/run/life; sleep 0.01; done' qemu -name guest=vm1,debug-threads=on &\n"
                                   "sleep 0.3\n";
    output_of("chmod +x /run/virsh");
    write_unit("virtual.service",
               "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/run/virsh --quiet start vm1\n");
    write_unit("dbus.socket", "[Socket]\nListenStream=/run/dbus/system_bus_socket\n");
    write_unit(
        "dbus.service",
        "[Service]\nExecStart=/usr/bin/dbus-daemon --system --address=systemd: --nofork --nopidfile\n");
    write_unit("holdfastd.service",
               "[Service]\nKillMode=process\nExecStart=/bin/sh -c 'trap \"touch /run/stopping\" TERM; "
               "until [ -e /run/stopped ]; do sleep 0.05; done'\n");
    output_of(
        "ln -s /dev/null /run/units/masked.service; ln -s simple.service /run/units/alias.service; systemctl "
        "daemon-reload; systemctl enable booting "
        "umbrella enabled.timer; "
        "systemctl daemon-reload");
  }

  static std::string show(const std::string& unit, const std::string& property) {
    std::string text = output_of("systemctl show --value -p " + property + " " + unit);
    return text.substr(0, text.find('\n'));
  }
  static std::string state(const std::string& unit) { return show(unit, "ActiveState"); }
  static pid_t main_pid(const std::string& unit) { return atoi(show(unit, "MainPID").c_str()); }
  // True when somebody writes that he runs.
  static bool lives() {
    const size_t before = read_text("/run/life").size();
    for (int i = 0; i < 50 && read_text("/run/life").size() == before; ++i) usleep(10'000);
    return read_text("/run/life").size() != before;
  }
  // What the resource says when it does not come online.
  static std::string refusal(MonitorProcess& m, const std::string& unit, const Parameters& more = {}) {
    Parameters parameters = {{"Unit", unit}};
    parameters.insert(parameters.end(), more.begin(), more.end());
    auto opened = m.run(Order::OPEN, "u", "systemd-unit", parameters);
    if (opened.error() != 0) return opened.message();
    auto online = m.run(Order::ONLINE, "u", "", parameters);
    EXPECT_EQ(online.state(), State::FAILED) << unit;
    return online.message();
  }
};

TEST_F(SystemdUnit, EveryTypeRunsAndEnds) {
  MonitorProcess m({});
  for (const char* unit : {"simple", "forking", "notify", "oneshot"}) {
    m.bring_up("u", "systemd-unit", {{"Unit", unit}});
    EXPECT_EQ(state(unit), "active") << unit;
    auto off = m.run(Order::OFFLINE, "u");
    EXPECT_EQ(off.state(), State::OFFLINE) << off.message();
    EXPECT_FALSE(off.dirty()) << off.message();
    EXPECT_EQ(state(unit), "inactive") << unit;
  }
  EXPECT_EQ(output_of("systemctl list-units --no-legend --type=slice 'holdfast-*'"), "");
}

TEST_F(SystemdUnit, AStartThatTakesLongReportsProgress) {
  MonitorProcess m({});
  m.run(Order::OPEN, "u", "systemd-unit", {{"Unit", "notify"}});
  // Shorter than its start: only progress keeps it from being ended.
  uint64_t order =
      m.order(Order::ONLINE, "u", "", {{"Unit", "notify"}}, [](Order& o) { o.set_pending_timeout_ms(1150); });
  EXPECT_EQ(m.result_of(order)->state(), State::ONLINE);
}

TEST_F(SystemdUnit, ItsEndIsNoticedAtOnce) {
  MonitorProcess m({});
  std::vector<int64_t> took;
  for (int i = 0; i < 10; ++i) {
    m.bring_up("u", "systemd-unit", {{"Unit", i % 2 == 0 ? "simple" : "alias"}});
    pid_t pid = main_pid("simple");
    ASSERT_GT(pid, 1);
    Instant begun = uptime_now();
    kill(pid, SIGKILL);
    auto pending = m.wait_state("u", State::OFFLINE_PENDING);
    took.push_back((uptime_now() - begun).us());
    ASSERT_TRUE(pending);
    EXPECT_NE(pending->message().find("killed by signal 9 (KILL)"), std::string::npos) << pending->message();
    ASSERT_TRUE(m.wait_state("u", State::FAILED));
  }
  std::sort(took.begin(), took.end());
  printf("noticed after %.1f ms (median), %.1f ms (slowest)\n", took[5] / 1e3, took.back() / 1e3);
  EXPECT_LT(took.back(), 2'000'000) << "none waited for a check";
  EXPECT_EQ(state("simple"), "inactive") << "forgotten by systemd too";
}

TEST_F(SystemdUnit, WhatCannotStartSaysWhy) {
  MonitorProcess m({});
  for (auto [unit, words] :
       {std::pair{"nosuch", "does not exist on this node"},
        std::pair{"masked", "systemctl unmask masked.service"},
        std::pair{"booting", "systemctl disable booting.service"},
        std::pair{"pulled", "started by umbrella.service, which is started by default.target"},
        std::pair{"called.socket", "only services"},
        std::pair{"broken", "exited with status 3 (Result=exit-code). See: journalctl -u broken.service"},
        std::pair{"fleeting", "RemainAfterExit=yes"}, std::pair{"unwanted", "Condition"},
        std::pair{"needy", "a required unit did not start"}}) {
    std::string text = refusal(m, unit);
    EXPECT_NE(text.find(words), std::string::npos) << unit << ": " << text;
  }
  std::string text = refusal(m, "slow", {{"StartTimeout", "300"}});
  EXPECT_NE(text.find("within 300 ms (StartTimeout)"), std::string::npos) << text;
  EXPECT_EQ(state("slow"), "inactive");
}

TEST_F(SystemdUnit, AStartThatHangsIsTerminated) {
  MonitorProcess m({});
  m.run(Order::OPEN, "u", "systemd-unit", {{"Unit", "slow"}});
  m.order(Order::ONLINE, "u", "", {{"Unit", "slow"}});
  ASSERT_TRUE(eventually([] { return state("slow") == "activating"; }));
  Instant begun = uptime_now();
  EXPECT_EQ(m.run(Order::TERMINATE, "u").state(), State::OFFLINE);
  EXPECT_LT((uptime_now() - begun).ms(), 1000);
  EXPECT_EQ(state("slow"), "inactive");
  EXPECT_EQ(m.run(Order::TERMINATE, "u").state(), State::OFFLINE) << "twice";
}

TEST_F(SystemdUnit, AStubbornOneIsKilledAfterStopTimeout) {
  MonitorProcess m({});
  m.bring_up("u", "systemd-unit", {{"Unit", "stubborn"}, {"StopTimeout", "300"}});
  auto off = m.run(Order::OFFLINE, "u");
  EXPECT_EQ(off.state(), State::OFFLINE);
  EXPECT_TRUE(off.dirty());
  EXPECT_NE(off.message().find("300 ms (StopTimeout) and was killed"), std::string::npos) << off.message();
  EXPECT_EQ(state("stubborn"), "inactive");
}

TEST_F(SystemdUnit, OneThatRunsAlreadyIsStartedAnew) {
  output_of("systemctl start simple");
  pid_t before = main_pid("simple");
  MonitorProcess m({});
  m.run(Order::OPEN, "u", "systemd-unit", {{"Unit", "simple"}});
  EXPECT_EQ(main_pid("simple"), before) << "not before it is wanted";
  EXPECT_EQ(m.run(Order::TERMINATE, "u").state(), State::OFFLINE);
  EXPECT_EQ(main_pid("simple"), before) << "it is not ours";
  EXPECT_EQ(m.run(Order::ONLINE, "u", "", {{"Unit", "simple"}}).state(), State::ONLINE);
  EXPECT_NE(main_pid("simple"), before);
}

TEST_F(SystemdUnit, ItsOwnRestartDoesNotHideAFailure) {
  MonitorProcess m({});
  m.bring_up("u", "systemd-unit", {{"Unit", "returning"}});
  kill(main_pid("returning"), SIGKILL);
  ASSERT_TRUE(m.wait_state("u", State::FAILED));
  EXPECT_EQ(state("returning"), "inactive");
}

TEST_F(SystemdUnit, NothingOfItStays) {
  MonitorProcess m({});
  m.bring_up("u", "systemd-unit", {{"Unit", "untidy"}});
  ASSERT_TRUE(eventually(
      [] { return output_of("pidof sleep").size() > 1 && !output_of("pgrep -f 'sleep 4321'").empty(); }));
  auto off = m.run(Order::OFFLINE, "u");
  EXPECT_TRUE(off.dirty());
  EXPECT_NE(off.message().find("KillMode"), std::string::npos) << off.message();
  EXPECT_EQ(output_of("pgrep -x sleep -a | grep 4321"), "");
}

TEST_F(SystemdUnit, ItsSocketEndsWithIt) {
  MonitorProcess m({});
  m.bring_up("u", "systemd-unit", {{"Unit", "called"}});
  output_of("systemctl start called.socket");
  m.run(Order::OFFLINE, "u");
  EXPECT_EQ(state("called.socket"), "inactive");
  output_of("systemctl start called.socket called.service");
  m.run(Order::ONLINE, "u", "", {{"Unit", "called"}});
  output_of("systemctl start called.socket");
  m.run(Order::TERMINATE, "u");
  EXPECT_EQ(state("called.socket"), "inactive");
  EXPECT_EQ(state("called"), "inactive");
}

TEST_F(SystemdUnit, IsFrozenWhenTheLeaseLapsesAndThawed) {
  MonitorProcess m({.grant = false});
  m.bring_up_for(Duration::milliseconds(1500), "u", "systemd-unit", {{"Unit", "simple"}});
  auto frozen = [] {
    return read_text("/sys/fs/cgroup/system.slice/simple.service/holdfast-held/cgroup.events")
               .find("frozen 1") != std::string::npos;
  };
  ASSERT_TRUE(m.wait_report([](const Report& r) { return r.held(); }));
  EXPECT_TRUE(eventually(frozen));
  m.grant_for(Duration::seconds(60));
  ASSERT_TRUE(m.wait_report([](const Report& r) { return !r.held(); }));
  EXPECT_TRUE(eventually([&] { return !frozen(); }));
  EXPECT_FALSE(m.run(Order::OFFLINE, "u").dirty());
}

TEST_F(SystemdUnit, TheJobOfATimerIsSuspendedAndStoppedWithIt) {
  for (const std::string job : {"dump", "brief"}) {
    SCOPED_TRACE(job);
    MonitorProcess m({.grant = false});
    m.bring_up_for(Duration::milliseconds(2000), "u", "systemd-unit", {{"Unit", job + ".timer"}});
    ASSERT_TRUE(eventually(lives));
    const pid_t first_run = main_pid("dump");
    ASSERT_TRUE(m.wait_report([](const Report& r) { return r.held(); }));
    EXPECT_TRUE(eventually([&] { return state(job + ".timer") == "inactive"; }));
    EXPECT_FALSE(lives());
    m.grant_for(Duration::seconds(60));
    EXPECT_TRUE(eventually(lives));
    EXPECT_TRUE(eventually([&] { return state(job + ".timer") == "active"; }));
    EXPECT_EQ(main_pid("dump"), first_run);
    const Report off = m.run(Order::OFFLINE, "u");
    EXPECT_TRUE(off.state() == State::OFFLINE && !off.dirty()) << off.message();
    EXPECT_FALSE(lives());
    EXPECT_EQ(read_text(m.state_dir() + "/resources.json").find("\"kind\""), std::string::npos);
  }
}

TEST_F(SystemdUnit, AJobThatStartsDuringASuspensionIsFrozen) {
  MonitorProcess m({.grant = false});
  m.bring_up_for(Duration::milliseconds(1500), "u", "systemd-unit", {{"Unit", "rare.timer"}});
  ASSERT_TRUE(m.wait_report([](const Report& r) { return r.held(); }));
  output_of("systemctl start living");
  EXPECT_TRUE(eventually([] { return !lives(); }));
  m.grant_for(Duration::seconds(60));
  EXPECT_TRUE(eventually(lives));
  EXPECT_EQ(m.run(Order::TERMINATE, "u").state(), State::OFFLINE);
  EXPECT_FALSE(lives());
}

TEST_F(SystemdUnit, TheCleanupStopsATimerAndItsJob) {
  MonitorProcess m({});
  m.bring_up("u", "systemd-unit", {{"Unit", "dump.timer"}});
  ASSERT_TRUE(eventually(lives));
  m.signal(SIGKILL);
  m.wait_exit();
  EXPECT_EQ(run_sweep(m.state_dir()), 0);
  EXPECT_FALSE(lives());
  EXPECT_EQ(state("dump.timer"), "inactive");
}

TEST_F(SystemdUnit, AFailedJobIsAWarningAndAStoppedTimerIsAFailure) {
  MonitorProcess m({});
  const auto often = [](Order& o) { o.set_is_alive_ms(150); };
  const auto warns = [](const Report& r) {
    return r.SerializeAsString().find("Result=exit-code") != std::string::npos;
  };
  m.run(Order::OPEN, "u", "systemd-unit", {{"Unit", "brief.timer"}}, often);
  ASSERT_EQ(m.run(Order::ONLINE, "u", "", {{"Unit", "brief.timer"}}, often).state(), State::ONLINE);
  output_of("touch /run/spoiled");
  EXPECT_TRUE(m.wait_report([&](const Report& r) { return r.state() == State::ONLINE && warns(r); }));
  unlink("/run/spoiled");
  EXPECT_TRUE(m.wait_report([&](const Report& r) { return r.state() == State::ONLINE && !warns(r); }));
  output_of("systemctl stop brief.timer");
  EXPECT_TRUE(m.wait_state("u", State::FAILED));
}

TEST_F(SystemdUnit, UnusableTimersAreRefused) {
  MonitorProcess m({});
  m.bring_up("other", "systemd-unit", {{"Unit", "living"}});
  for (const auto& [timer, fact] : {std::pair{"enabled.timer", "systemctl disable enabled.timer"},
                                    {"jobless.timer", "jobless.service"},
                                    {"odd.timer", "basic.target"},
                                    {"rare.timer", "living.service"}}) {
    const std::string message = refusal(m, timer);
    EXPECT_NE(message.find(fact), std::string::npos) << message;
    EXPECT_EQ(state(timer), "inactive");
  }
  EXPECT_TRUE(lives());
  m.run(Order::OFFLINE, "other");
}

TEST_F(SystemdUnit, AHeldOneStaysSoWhenItIsReloaded) {
  MonitorProcess m({.grant = false});
  m.bring_up_for(Duration::milliseconds(1500), "u", "systemd-unit", {{"Unit", "living"}});
  ASSERT_TRUE(eventually(lives));
  ASSERT_TRUE(m.wait_report([](const Report& r) { return r.held(); }));
  EXPECT_FALSE(lives());
  output_of("systemctl reload --no-block living");
  ASSERT_TRUE(eventually([] { return state("living") == "reloading"; }));
  EXPECT_FALSE(lives());
  output_of("systemctl daemon-reload");
  EXPECT_FALSE(lives());
  m.grant_for(Duration::seconds(60));
  EXPECT_TRUE(eventually(lives));
  EXPECT_TRUE(eventually([] { return state("living") == "active"; })) << "what was asked for is done then";
  EXPECT_FALSE(m.run(Order::OFFLINE, "u").dirty());
}

// What a unit has others start, or what leaves its control group, is held and ended with it.
TEST_F(SystemdUnit, WhatRunsOutsideOfItsGroupIsHeldAndEnded) {
  for (const char* unit : {"scoped", "delegating", "fleeing", "virtual"}) {
    MonitorProcess m({.grant = false});
    m.bring_up_for(Duration::milliseconds(2500), "u", "systemd-unit", {{"Unit", unit}});
    EXPECT_TRUE(eventually(lives)) << unit;
    ASSERT_TRUE(m.wait_report([](const Report& r) { return r.held(); })) << unit;
    EXPECT_FALSE(lives()) << unit;
    m.grant_for(Duration::seconds(60));
    EXPECT_TRUE(eventually(lives)) << unit;
    EXPECT_EQ(m.run(Order::TERMINATE, "u").state(), State::OFFLINE) << unit;
    EXPECT_FALSE(lives()) << unit;
    EXPECT_EQ(read_text(m.state_dir() + "/resources.json").find("\"kind\""), std::string::npos) << unit;
  }
}

TEST_F(SystemdUnit, AKilledTransientServiceFreesItsName) {
  MonitorProcess m({});
  m.run(Order::OPEN, "u", "systemd-unit", {{"Unit", "naming"}});
  for (const auto stop : {Order::TERMINATE, Order::OFFLINE, Order::TERMINATE}) {
    ASSERT_EQ(m.run(Order::ONLINE, "u", "", {{"Unit", "naming"}}).state(), State::ONLINE);
    EXPECT_TRUE(eventually(lives));
    EXPECT_EQ(m.run(stop, "u").state(), State::OFFLINE);
    EXPECT_FALSE(lives());
  }
}

TEST_F(SystemdUnit, ATransientServiceWithoutProcessesStopsWithItsResource) {
  for (const auto& each :
       {std::pair{"", "failed"}, std::pair{"-p Restart=always -p RestartSec=1h", "auto-restart"},
        std::pair{"--remain-after-exit -p SuccessExitStatus=KILL", "exited"}}) {
    write_launcher(fmt::format("--unit=launched {} /bin/sleep 1000", each.first));
    MonitorProcess m({});
    m.bring_up("u", "systemd-unit", {{"Unit", "launcher"}});
    ASSERT_TRUE(eventually([&] {
      return read_text(m.state_dir() + "/resources.json").find("/launched.service") != std::string::npos;
    }));
    const pid_t pid = main_pid("launched");
    ASSERT_GT(pid, 0);
    kill(pid, SIGKILL);
    ASSERT_TRUE(eventually([&] { return show("launched", "SubState") == each.second; })) << each.second;
    EXPECT_EQ(m.run(Order::TERMINATE, "u").state(), State::OFFLINE);
    EXPECT_TRUE(eventually([] { return show("launched", "LoadState") == "not-found"; })) << each.second;
  }
}

TEST_F(SystemdUnit, ATransientServiceThatNeverRanStopsWithItsResource) {
  for (const std::string options : {"", "-p Restart=always -p RestartSec=1h", "--on-active=1h"}) {
    write_launcher("--unit=unborn -p EnvironmentFile=/missing " + options + " /bin/true");
    MonitorProcess m({});
    m.bring_up("u", "systemd-unit", {{"Unit", "launcher"}});
    ASSERT_EQ(show("unborn", "LoadState"), "loaded") << options;
    EXPECT_EQ(m.run(Order::OFFLINE, "u").state(), State::OFFLINE);
    ASSERT_TRUE(eventually([] { return show("unborn", "LoadState") == "not-found"; })) << options;
  }
}

TEST_F(SystemdUnit, AnOlderTransientServiceOfTheSameNameIsLeftAlone) {
  output_of(
      "systemd-run --unit=foreign --on-active=1h /bin/sleep 1000; sleep 0.05");  // more than a clock tick
  write_launcher("--unit=foreign /bin/true");
  MonitorProcess m({});
  m.bring_up("u", "systemd-unit", {{"Unit", "launcher"}});
  EXPECT_EQ(m.run(Order::OFFLINE, "u").state(), State::OFFLINE);
  EXPECT_EQ(state("foreign.timer"), "active");
  output_of("systemctl stop foreign.timer");
}

TEST_F(SystemdUnit, AnotherProgramCanReuseTheNameOfAStoppedTransientService) {
  write_launcher("--unit=reused /bin/sleep 1000");
  MonitorProcess m({});
  m.bring_up("u", "systemd-unit", {{"Unit", "launcher"}});
  output_of("systemctl stop reused");
  ASSERT_TRUE(eventually([] { return show("reused", "LoadState") == "not-found"; }));
  output_of("systemd-run --unit=reused /bin/sleep 1000");
  EXPECT_EQ(m.run(Order::OFFLINE, "u").state(), State::OFFLINE);
  EXPECT_EQ(state("reused"), "active");
  output_of("systemctl stop reused");
}

TEST_F(SystemdUnit, TheScopeOfATransientServiceStopsWithItsResource) {
  write_launcher("--unit=outer /bin/sh -c 'systemd-run --scope --unit=inner sleep 1000; true'");
  MonitorProcess m({});
  m.bring_up("u", "systemd-unit", {{"Unit", "launcher"}});
  ASSERT_TRUE(eventually([] { return state("inner.scope") == "active"; }));
  EXPECT_EQ(m.run(Order::TERMINATE, "u").state(), State::OFFLINE);
  EXPECT_TRUE(eventually([] { return state("inner.scope") != "active"; }));
}

TEST_F(SystemdUnit, ATransientServiceIsSuspendedInAnUnexpectedControlGroup) {
  for (const std::string start : {"--unit=memory /bin/sh -c '",
                                  "--unit=moving /bin/sh -c 'mkdir -p /sys/fs/cgroup/moved; echo 0 "
                                  ">/sys/fs/cgroup/moved/cgroup.procs; "}) {
    write_launcher(start + "while sleep 0.01; do echo >>/run/life; done'");
    MonitorProcess m({.grant = false});
    m.bring_up_for(Duration::milliseconds(2500), "u", "systemd-unit", {{"Unit", "launcher"}});
    EXPECT_TRUE(eventually(lives)) << start;
    ASSERT_TRUE(m.wait_report([](const Report& r) { return r.held(); }));
    EXPECT_FALSE(lives()) << start;
    EXPECT_EQ(m.run(Order::TERMINATE, "u").state(), State::OFFLINE);
    ASSERT_FALSE(lives()) << start;
  }
}

TEST_F(SystemdUnit, TheStopFailsIfSystemdRefusesToStopATransientService) {
  write_launcher(
      "--unit=refusing -p RefuseManualStop=yes -p PartOf=simple.service -p Restart=always -p RestartSec=1h "
      "/bin/sleep 1000");
  MonitorProcess m({});
  m.bring_up("u", "systemd-unit", {{"Unit", "launcher"}});
  const auto stop = m.run(Order::TERMINATE, "u");
  EXPECT_NE(stop.message().find("refusing.service: Operation refused"), std::string::npos) << stop.message();
  EXPECT_NE(stop.message().find("may still run"), std::string::npos) << stop.message();
  EXPECT_NE(stop.state(), State::OFFLINE);
  output_of("systemctl start simple; systemctl stop simple");
  EXPECT_EQ(m.run(Order::TERMINATE, "u").state(), State::OFFLINE);
}

TEST_F(SystemdUnit, ATransientServiceCausesANote) {
  write_launcher("--unit=noted /bin/sleep 1000");
  MonitorProcess m({});
  m.run(Order::OPEN, "u", "systemd-unit", {{"Unit", "launcher"}});
  const std::string report = m.run(Order::ONLINE, "u", "", {{"Unit", "launcher"}}).SerializeAsString();
  EXPECT_NE(report.find("Note.Tracking"), std::string::npos) << report;
  EXPECT_EQ(report.find("not tracked"), std::string::npos) << report;
  m.run(Order::OFFLINE, "u");
}

TEST_F(SystemdUnit, TheWarningOfAnUnnamedTransientServiceOmitsItsArguments) {
  write_launcher("-E PASSWORD=hunter2 /bin/true");
  MonitorProcess m({});
  m.run(Order::OPEN, "u", "systemd-unit", {{"Unit", "launcher"}});
  const std::string report = m.run(Order::ONLINE, "u", "", {{"Unit", "launcher"}}).SerializeAsString();
  EXPECT_NE(report.find("systemd-run' are not tracked"), std::string::npos) << report;
  EXPECT_EQ(report.find("hunter2"), std::string::npos) << report;
  m.run(Order::OFFLINE, "u");
}

TEST_F(SystemdUnit, ATransientServiceThatRestartsDuringASuspensionIsFrozen) {
  for (const auto& each : {std::pair{"late", "--slice=a-b"}, std::pair{"very-late@1", ""}}) {
    output_of("rm -f /run/ready");
    write_launcher(
        fmt::format("--unit={} {} -p EnvironmentFile=/run/ready -p Restart=always -p StartLimitIntervalSec=0 "
                    "/bin/sh -c 'while sleep 0.2; do echo >>/run/life; done'",
                    each.first, each.second));
    MonitorProcess m({.grant = false});
    m.bring_up_for(Duration::milliseconds(500), "u", "systemd-unit", {{"Unit", "launcher"}});
    ASSERT_TRUE(m.wait_report([](const Report& r) { return r.held(); }));
    output_of("touch /run/ready");
    ASSERT_TRUE(eventually([&] { return main_pid(each.first) > 0; }));
    EXPECT_FALSE(lives()) << each.first;
    m.grant_for(Duration::seconds(60));
    EXPECT_TRUE(eventually(lives)) << each.first;
    EXPECT_EQ(m.run(Order::TERMINATE, "u").state(), State::OFFLINE);
    ASSERT_FALSE(lives()) << each.first;
  }
}

TEST_F(SystemdUnit, TheCleanupFreesTheNameOfAFailedTransientTrigger) {
  write_launcher("--unit=looping --path-property=PathExists=/run /bin/true");
  ScratchDir state_dir;
  {
    MonitorProcess m({.state_dir = state_dir.path()});
    m.bring_up("u", "systemd-unit", {{"Unit", "launcher"}});
    ASSERT_TRUE(eventually([] { return state("looping.path") == "failed"; }));
    m.signal(SIGKILL);
    m.wait_exit();
  }
  EXPECT_EQ(run_sweep(state_dir.path()), 0);
  EXPECT_TRUE(eventually([] { return show("looping.path", "LoadState") == "not-found"; }));
}

TEST_F(SystemdUnit, TheSweepEndsWhatRanOutsideOfItsGroup) {
  for (auto [unit, note] : {std::pair{"scoped", "apart.scope"}, std::pair{"delegating", "apart.service"},
                            std::pair{"fleeing", "INVOCATION_ID"}, std::pair{"virtual", "vm1"}}) {
    ScratchDir state_dir;
    {
      MonitorProcess m({.state_dir = state_dir.path()});
      m.bring_up("u", "systemd-unit", {{"Unit", unit}});
      EXPECT_TRUE(eventually([&, text = std::string(note)] {
        return read_text(state_dir.file("resources.json")).find(text) != std::string::npos;
      })) << unit;
      m.signal(SIGKILL);
      m.wait_exit();
    }
    EXPECT_TRUE(lives()) << unit;
    EXPECT_EQ(run_sweep(state_dir.path()), 0) << unit;
    EXPECT_FALSE(lives()) << unit;
  }
}

TEST_F(SystemdUnit, AStartIsFrozenTooWhenTheLeaseLapses) {
  MonitorProcess m({.grant = false});
  m.grant_for(Duration::milliseconds(800));
  m.run(Order::OPEN, "u", "systemd-unit", {{"Unit", "notify"}});
  uint64_t order = m.order(Order::ONLINE, "u", "", {{"Unit", "notify"}});
  ASSERT_TRUE(m.wait_report([](const Report& r) { return r.held(); }));
  EXPECT_FALSE(m.result_of(order, 1500)) << "it would have started by now";
  EXPECT_EQ(state("notify"), "activating");
  m.grant_for(Duration::seconds(60));
  auto online = m.wait_state("u", State::ONLINE);
  ASSERT_TRUE(online);
}

TEST_F(SystemdUnit, AFrozenOneEndsWithTheService) {
  MonitorProcess m({.grant = false});
  m.bring_up_for(Duration::milliseconds(1500), "u", "systemd-unit", {{"Unit", "simple"}});
  ASSERT_TRUE(m.wait_report([](const Report& r) { return r.held(); }));
  m.close_socket();
  EXPECT_EQ(m.wait_exit(), 10);
  EXPECT_EQ(state("simple"), "inactive");
}

// True for the report that follows the first inspection of a unit.
bool names_main_program(const Report& report) {
  return std::ranges::any_of(report.published(),
                             [](const auto& value) { return value.name() == "MainProgram"; });
}

TEST_F(SystemdUnit, SystemdMayLoadItsUnitsAndItselfAnew) {
  MonitorProcess m({});
  Parameters simple = {{"Unit", "simple"}};
  m.run(Order::OPEN, "u", "systemd-unit", simple);
  ASSERT_EQ(m.run(Order::ONLINE, "u", "", simple, [](Order& o) { o.set_is_alive_ms(20); }).state(),
            State::ONLINE);
  ASSERT_TRUE(m.wait_report(names_main_program));
  pid_t pid = main_pid("simple");
  for (int i = 0; i < 2; ++i)
    for (const char* verb : {"daemon-reload", "daemon-reexec"}) {
      output_of(std::string("systemctl ") + verb);
      EXPECT_FALSE(m.wait_report([](const Report&) { return true; }, 100)) << verb;
    }
  EXPECT_EQ(main_pid("simple"), pid);
  kill(pid, SIGKILL);
  EXPECT_TRUE(m.wait_state("u", State::FAILED));
}

TEST_F(SystemdUnit, TheSweepFindsWhatAKilledMonitorLeft) {
  ScratchDir state_dir;
  {
    MonitorProcess m({.state_dir = state_dir.path()});
    m.bring_up("u", "systemd-unit", {{"Unit", "returning"}});
    m.signal(SIGKILL);
    m.wait_exit();
  }
  EXPECT_EQ(state("returning"), "active");
  EXPECT_EQ(run_sweep(state_dir.path()), 0);
  EXPECT_EQ(state("returning"), "inactive");
  EXPECT_EQ(output_of("systemctl list-units --no-legend --type=slice 'holdfast-*'"), "");
  EXPECT_EQ(run_sweep(state_dir.path()), 0) << "idempotent";
}

TEST_F(SystemdUnit, TheSweepHoldsAllBeforeItWaitsForOne) {
  ScratchDir state_dir;
  {
    MonitorProcess m({.state_dir = state_dir.path()});
    m.bring_up("first", "systemd-unit", {{"Unit", "living"}});
    for (int n = 0; n < 100; ++n)
      m.bring_up(std::to_string(n), "systemd-unit", {{"Unit", "numbered@" + std::to_string(n)}});
    m.signal(SIGKILL);
    m.wait_exit();
  }
  ASSERT_TRUE(lives());
  auto sweep = std::async(std::launch::async, [&] { return run_sweep(state_dir.path()); });
  EXPECT_TRUE(eventually([] { return state("numbered@99") != "active"; }));
  EXPECT_FALSE(lives()) << "its turn is the last";
  EXPECT_EQ(sweep.get(), 0);
  EXPECT_EQ(state("living"), "inactive");
}

TEST_F(SystemdUnit, TheSystemBusDoesWhereSystemdsOwnSocketIsMissing) {
  if (access("/usr/bin/dbus-daemon", X_OK) != 0) GTEST_SKIP() << "no D-Bus daemon here";
  output_of("systemctl start dbus.socket dbus.service");
  ASSERT_TRUE(eventually([] {
    return output_of("busctl --system list").find("org.freedesktop.systemd1 ") != std::string::npos;
  }));
  ASSERT_EQ(rename("/run/systemd/private", "/run/systemd/away"), 0);
  {
    MonitorProcess m({});
    m.bring_up("u", "systemd-unit", {{"Unit", "simple"}});
    pid_t pid = atoi(read_text("/sys/fs/cgroup/system.slice/simple.service/cgroup.procs").c_str());
    kill(pid, SIGKILL);
    EXPECT_TRUE(m.wait_state("u", State::FAILED));
  }
  ASSERT_EQ(rename("/run/systemd/away", "/run/systemd/private"), 0);
  output_of("systemctl stop dbus.socket dbus.service");
}

// Last: afterwards this systemd is shut down.
TEST_F(SystemdUnit, ZAShutdownLeavesItToTheCluster) {
  MonitorProcess m({});
  output_of("systemctl start holdfastd");
  m.bring_up("u", "systemd-unit", {{"Unit", "simple"}});
  ASSERT_TRUE(m.wait_report(names_main_program));
  output_of("systemctl start --no-block --job-mode=replace-irreversibly shutdown.target");
  ASSERT_TRUE(eventually([] { return access("/run/stopping", F_OK) == 0; }));
  EXPECT_NE(output_of("systemctl list-jobs").find("simple.service"), std::string::npos)
      << "or this would prove nothing";
  EXPECT_FALSE(m.wait_report([](const Report&) { return true; }, 300)) << "it waits for the service";
  EXPECT_EQ(state("simple"), "active");
  auto off = m.run(Order::OFFLINE, "u");
  EXPECT_EQ(off.state(), State::OFFLINE);
  EXPECT_FALSE(off.dirty()) << off.message();
  EXPECT_EQ(state("simple"), "inactive");
  EXPECT_EQ(state("holdfastd"), "deactivating");
  output_of("touch /run/stopped");
}

}  // namespace
}  // namespace holdfast::monitor
