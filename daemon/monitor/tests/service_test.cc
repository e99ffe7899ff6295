// script and ocf-agent: a service that an executable starts, stops and checks by verbs, in all that can go
// wrong with it. The executable is a shell script that notes what it was asked for.
#include <sched.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <fstream>

#include "base/process/process.h"
#include "harness.h"

namespace holdfast::monitor {
namespace {

// Its daemon has a session of its own. What a file named like the verb says is done first.
constexpr const char* script_text = R"(#!/bin/sh
dir=$(dirname "$0")
echo "$1" >>$dir/asked
[ ! -f $dir/on-$1 ] || . $dir/on-$1
alive() { [ -f $dir/pid ] && kill -0 $(cat $dir/pid) 2>/dev/null; }
case $1 in
start)
  alive && exit 0
  setsid sh -c 'echo $$ >'$dir'/pid.new; mv '$dir'/pid.new '$dir'/pid; while :; do sleep 0.05; done' &
  while ! alive; do sleep 0.01; done ;;
stop)
  alive && kill $(cat $dir/pid)
  while alive; do sleep 0.01; done
  rm -f $dir/pid $dir/address ;;
status|monitor)
  if alive || [ -f $dir/address ]; then exit 0; fi
  echo "nobody is there"
  [ $1 = monitor ] && exit 7
  exit 3 ;;
esac
)";

class Service : public ::testing::Test {
 protected:
  Service() { write("service", script_text, 0755); }
  void write(const std::string& name, const std::string& text, mode_t mode = 0644) {
    std::ofstream(dir_.file(name)) << text;
    chmod(dir_.file(name).c_str(), mode);
  }
  Parameters parameters(const Parameters& more = {}) {
    Parameters out = {{"Script", dir_.file("service")}};
    out.insert(out.end(), more.begin(), more.end());
    return out;
  }
  Report open_and_start(MonitorProcess& m, const Parameters& p) {
    m.run(Order::OPEN, "s", "script", p);
    return m.run(Order::ONLINE, "s", "", p);
  }
  pid_t daemon() { return atoi(read_text(dir_.file("pid")).c_str()); }
  static bool alive(pid_t pid) {
    auto info = read_process(pid);
    return info && info->state != 'Z';
  }
  long asked(const std::string& verb) {
    auto lines = read_lines(dir_.file("asked"));
    return std::count(lines.begin(), lines.end(), verb);
  }
  ScratchDir dir_;
};

TEST_F(Service, StartsIsWatchedAndStops) {
  MonitorProcess m({});
  m.bring_up("s", "script", parameters());
  const pid_t pid = daemon();
  EXPECT_TRUE(alive(pid));
  auto off = m.run(Order::OFFLINE, "s");
  EXPECT_EQ(off.state(), State::OFFLINE) << off.message();
  EXPECT_FALSE(off.dirty());
  EXPECT_FALSE(alive(pid));
  EXPECT_EQ(asked("start"), 1);
  EXPECT_EQ(asked("stop"), 1) << "what ended in an orderly way is not stopped again";
}

TEST_F(Service, TheEndOfItsDaemonIsNoticedWithoutPolling) {
  MonitorProcess m({});
  m.bring_up("s", "script", parameters());
  kill(daemon(), SIGKILL);
  auto failed = m.wait_state("s", State::FAILED);  // the harness polls once a minute
  ASSERT_TRUE(failed);
  EXPECT_NE(failed->message().find("status returned 3, the service does not run: nobody is there"),
            std::string::npos)
      << failed->message();
}

TEST_F(Service, AStatusThatHidesTheExitOfAllProcesses) {
  write("on-status", "[ ! -f $dir/pid ] || exit 0");
  MonitorProcess m({});
  m.bring_up("s", "script", parameters());
  kill(-daemon(), SIGKILL);
  EXPECT_TRUE(m.wait_report([](const Report& r) {
    return r.state() == State::ONLINE && r.SerializeAsString().find("RequireProcess") != std::string::npos;
  }));
  m.run(Order::OFFLINE, "s");
  m.bring_up("s", "script", parameters({{"RequireProcess", "1"}}));
  kill(-daemon(), SIGKILL);
  EXPECT_TRUE(m.wait_state("s", State::FAILED));
}

TEST_F(Service, ADaemonThatExitsDuringTheStartCausesAWarning) {
  write("on-start", "(setsid sleep 1 &); sleep 2; touch $dir/address; exit 0");
  MonitorProcess m({});
  EXPECT_NE(m.bring_up("s", "script", parameters()).SerializeAsString().find("RequireProcess"),
            std::string::npos);
}

TEST_F(Service, AScriptThatNeverHadAProcessCausesNoWarning) {
  write("on-start", "touch $dir/address; exit 0");
  MonitorProcess m({});
  EXPECT_EQ(m.bring_up("s", "script", parameters()).SerializeAsString().find("Warning"), std::string::npos);
}

// With one processor and nobody to preempt it, each verb has ended before the monitor first looks at it.
TEST_F(Service, TheDaemonOfQuickVerbsIsWatchedToo) {
  write("quick", "#!/bin/sh\nf=" + dir_.file("pid") + R"(
case $1 in
start) sleep 1000 & echo $! >$f ;;
status) [ -f $f ] && read pid <$f && kill -0 $pid || exit 3 ;;
esac
)",
        0755);
  MonitorProcess m({});
  const Parameters quick = {{"Script", dir_.file("quick")}};
  m.run(Order::OPEN, "s", "script", quick);
  const std::string monitor = " " + std::to_string(m.pid());
  if (system(("taskset -apc " + std::to_string(sched_getcpu()) + monitor + " >/dev/null && chrt -afp 1" +
              monitor)
                 .c_str()) != 0)
    GTEST_SKIP() << "needs real-time priority";
  ASSERT_EQ(m.run(Order::ONLINE, "s", "", quick).state(), State::ONLINE);
  ASSERT_GT(daemon(), 0);
  kill(daemon(), SIGKILL);
  EXPECT_TRUE(m.wait_state("s", State::FAILED, 5000));
}

TEST_F(Service, StartMayReturnBeforeItRuns) {
  // The daemon says later that it is there.
  write("on-start",
        "(until [ $(grep -c status $dir/asked) -gt 2 ]; do sleep 0.05; done; echo x >$dir/address) & setsid "
        "sleep 1000 & exit 0");
  write("on-stop", "rm -f $dir/address; exit 0");
  MonitorProcess m({});
  m.bring_up("s", "script", parameters());
  EXPECT_GT(asked("status"), 2);
  EXPECT_EQ(m.run(Order::OFFLINE, "s").state(), State::OFFLINE);
}

TEST_F(Service, WhatDoesNotStartSaysWhy) {
  MonitorProcess m({});
  write("on-start", "echo 'the port is taken'; exit 1");
  auto r = open_and_start(m, parameters());
  EXPECT_EQ(r.state(), State::FAILED);
  EXPECT_NE(r.message().find("start returned 1, generic error: the port is taken"), std::string::npos)
      << r.message();
  write("on-start", "exit 0");
  r = open_and_start(m, parameters());
  EXPECT_NE(r.message().find("was started, but does not run"), std::string::npos) << r.message();
  r = open_and_start(m, {{"Script", "/nosuch/script"}});
  EXPECT_NE(r.message().find("there is no executable /nosuch/script"), std::string::npos) << r.message();
  r = open_and_start(m, parameters({{"OnLeaseLapse", "pray"}}));
  EXPECT_NE(r.message().find("OnLeaseLapse"), std::string::npos) << r.message();
}

TEST_F(Service, AHangingStartIsEndedWithAllThatItStarted) {
  write("on-start", "setsid sleep 1000 & echo $! >$dir/child; sleep 1000 & echo $! >$dir/other; wait");
  MonitorProcess m({});
  auto r = open_and_start(m, parameters({{"StartTimeout", "400"}}));
  EXPECT_EQ(r.state(), State::FAILED);
  EXPECT_NE(r.message().find("did not finish within 400 ms"), std::string::npos) << r.message();
  for (const char* file : {"child", "other"})
    EXPECT_FALSE(alive(atoi(read_text(dir_.file(file)).c_str()))) << file;
  EXPECT_GE(asked("stop"), 1) << "what is no process may be left";
}

TEST_F(Service, AHangingStopIsEndedByForce) {
  MonitorProcess m({});
  m.bring_up("s", "script", parameters({{"StopTimeout", "300"}}));
  const pid_t pid = daemon();
  // It works only when nobody is left who resists.
  write("on-stop", "if kill -0 $(cat $dir/pid); then sleep 1000; fi");
  auto off = m.run(Order::OFFLINE, "s");
  EXPECT_EQ(off.state(), State::OFFLINE) << off.message();
  EXPECT_FALSE(alive(pid));
  EXPECT_FALSE(std::filesystem::exists(dir_.file("pid")));
}

TEST_F(Service, ASlowCheckIsFollowedByAnOrdinaryStop) {
  MonitorProcess m({});
  const Parameters p = parameters({{"StatusTimeout", "1000"}});
  m.run(Order::OPEN, "s", "script", p);
  ASSERT_EQ(m.run(Order::ONLINE, "s", "", p, [](Order& o) { o.set_is_alive_ms(100); }).state(),
            State::ONLINE);
  // Longer than the 3.5 s of a forced stop.
  write("on-stop", "sleep 4; kill -0 $(cat $dir/pid) && echo clean >$dir/shutdown");
  write("on-status", "sleep 1000");
  auto failed = m.wait_state("s", State::FAILED, 30000);
  ASSERT_TRUE(failed);
  EXPECT_NE(failed->message().find("did not finish within 1000 ms"), std::string::npos) << failed->message();
  EXPECT_EQ(read_text(dir_.file("shutdown")), "clean\n");
  EXPECT_EQ(asked("stop"), 1);
}

TEST_F(Service, WhatCannotBeStoppedIsSaidToBeLeft) {
  MonitorProcess m({});
  write("on-start", "echo x >$dir/address; exit 0");  // such as an address: no process
  m.bring_up("s", "script", parameters());
  write("on-stop", "echo 'no way'; exit 1");
  auto r = m.run(Order::TERMINATE, "s");
  EXPECT_EQ(r.state(), State::FAILED);
  EXPECT_TRUE(r.dirty());
  EXPECT_NE(r.message().find("Cannot stop"), std::string::npos) << r.message();
  EXPECT_NE(r.message().find("no way"), std::string::npos) << r.message();
  std::filesystem::remove(dir_.file("on-stop"));
  EXPECT_EQ(m.run(Order::TERMINATE, "s").state(), State::OFFLINE) << "it may be tried again";
}

TEST_F(Service, TerminateOvertakesAStart) {
  write("on-start", "echo x >$dir/begun; sleep 1000");
  MonitorProcess m({});
  m.run(Order::OPEN, "s", "script", parameters());
  m.order(Order::ONLINE, "s", "", parameters());
  ASSERT_TRUE(eventually([&] { return std::filesystem::exists(dir_.file("begun")); }));
  EXPECT_EQ(m.run(Order::TERMINATE, "s").state(), State::OFFLINE);
  EXPECT_GE(asked("stop"), 1);
  std::filesystem::remove(dir_.file("on-start"));
  EXPECT_EQ(m.run(Order::ONLINE, "s", "", parameters()).state(), State::ONLINE);
}

TEST_F(Service, WhatRunsAlreadyIsStartedAnew) {
  ASSERT_EQ(system((dir_.file("service") + " start").c_str()), 0);
  const pid_t before = daemon();
  MonitorProcess m({});
  m.bring_up("s", "script", parameters());
  EXPECT_NE(daemon(), before);
  EXPECT_FALSE(alive(before));
  EXPECT_EQ(m.run(Order::OFFLINE, "s").state(), State::OFFLINE);
}

TEST_F(Service, ItsDaemonsAreFrozenWhenTheLeaseLapses) {
  MonitorProcess m({.grant = false});
  m.bring_up_for(Duration::seconds(2), "s", "script", parameters());
  ASSERT_TRUE(m.wait_report([](const Report& r) { return r.held(); }));
  // A shell stays in state D if the child of its vfork() has stopped first.
  EXPECT_TRUE(eventually([&] { return strchr("TD", read_process(daemon())->state) != nullptr; }));
  m.grant_for(Duration::seconds(60));
  ASSERT_TRUE(m.wait_report([](const Report& r) { return !r.held(); }));
  EXPECT_TRUE(eventually([&] { return read_process(daemon())->state != 'T'; }));
  EXPECT_EQ(m.run(Order::OFFLINE, "s").state(), State::OFFLINE);
}

TEST_F(Service, WhatCannotBeFrozenIsStoppedWhenTheLeaseLapses) {
  write("on-start", "echo x >$dir/address; exit 0");
  MonitorProcess m({.grant = false});
  m.bring_up_for(Duration::seconds(2), "s", "script", parameters());
  auto failed = m.wait_state("s", State::FAILED);
  ASSERT_TRUE(failed);
  EXPECT_NE(failed->message().find("no daemon that could be frozen"), std::string::npos) << failed->message();
  EXPECT_FALSE(std::filesystem::exists(dir_.file("address")));
}

TEST_F(Service, WhatAReservationGuardsIsKept) {
  write("on-start", "echo x >$dir/address; exit 0");
  MonitorProcess m({.grant = false});
  m.bring_up_for(Duration::seconds(2), "s", "script", parameters({{"OnLeaseLapse", "keep"}}));
  ASSERT_TRUE(m.wait_report([](const Report& r) { return r.held(); }));
  EXPECT_TRUE(std::filesystem::exists(dir_.file("address")));
  EXPECT_EQ(m.run(Order::OFFLINE, "s").state(), State::OFFLINE);
  EXPECT_FALSE(std::filesystem::exists(dir_.file("address")));
}

TEST_F(Service, EndsWithTheCluster) {
  MonitorProcess m({});
  m.bring_up("s", "script", parameters());
  const pid_t pid = daemon();
  m.close_socket();
  EXPECT_EQ(m.wait_exit(), 10);
  EXPECT_FALSE(alive(pid));
  EXPECT_EQ(asked("stop"), 1);
}

TEST_F(Service, TheSweepStopsWhatAKilledMonitorLeft) {
  ScratchDir state;
  write("on-start", "echo x >$dir/address");  // besides its daemon
  {
    MonitorProcess m({.state_dir = state.path()});
    m.bring_up("s", "script", parameters());
    m.signal(SIGKILL);
    m.wait_exit();
  }
  const pid_t pid = daemon();
  EXPECT_TRUE(alive(pid));
  write("on-stop", "exit 1");
  EXPECT_EQ(run_sweep(state.path()), 20);
  EXPECT_FALSE(alive(pid));
  std::filesystem::remove(dir_.file("on-stop"));
  EXPECT_EQ(run_sweep(state.path()), 0);
  EXPECT_FALSE(std::filesystem::exists(dir_.file("address")));
}

class OcfAgent : public Service {
 protected:
  OcfAgent() {
    setenv("OCF_ROOT", dir_.path().c_str(), 1);
    std::filesystem::create_directories(dir_.file("resource.d/test"));
    write("resource.d/test/thing", std::string("#!/bin/sh\n") + R"(
dir=$OCF_ROOT
case $1 in
meta-data) cat $dir/meta-data; exit ;;
validate-all) exit $(cat $dir/valid) ;;
esac
env | grep -E '^(OCF|HA)_' | sort >$dir/env-$1
[ "$1 $OCF_CHECK_LEVEL" = "monitor 10" ] && [ -f $dir/rotten ] && { echo "ocf-exit-reason:rotten inside" >&2; exit 1; }
exec $dir/service $1
)",
          0755);
    write("valid", "0");
    write("meta-data", R"(<?xml version="1.0"?><resource-agent name="thing"><parameters>
<parameter name="color" required="1"><content type="string"/></parameter></parameters><actions>
<action name="start" timeout="12s"/><action name="monitor" timeout="7s" interval="10s"/>
<action name="monitor" depth="10" timeout="9s" interval="100ms"/></actions></resource-agent>)");
  }
  ~OcfAgent() override { unsetenv("OCF_ROOT"); }
  Report start(MonitorProcess& m, const std::string& parameter, const Parameters& more = {}) {
    Parameters p = {{"Agent", "ocf:test:thing"}, {"Parameters", parameter}};
    p.insert(p.end(), more.begin(), more.end());
    auto often = [](Order& o) { o.set_is_alive_ms(150); };
    m.run(Order::OPEN, "a b", "ocf-agent", p, often);
    return m.run(Order::ONLINE, "a b", "", p, often);
  }
};

TEST_F(OcfAgent, MissingSoftwareIsNoFailedStop) {
  MonitorProcess m({});
  ASSERT_EQ(start(m, "color=red").state(), State::ONLINE);
  ASSERT_EQ(m.run(Order::OFFLINE, "a b").state(), State::OFFLINE);
  for (const char* answer : {"exit 5", "exit 6"}) {
    for (const char* verb : {"on-monitor", "on-status", "on-stop"}) write(verb, answer);
    for (const Report& result : {start(m, "color=red"), open_and_start(m, parameters())})
      EXPECT_TRUE(result.state() == State::FAILED && !result.dirty()) << result.message();
    EXPECT_EQ(read_text(m.state_dir() + "/resources.json").find("\"kind\""), std::string::npos);
  }
  EXPECT_EQ(asked("start"), 1);
}

TEST_F(OcfAgent, MissingSoftwareProvesNoStopAfterAStart) {
  write("on-start", "echo 'exit 5' | tee $dir/on-monitor >$dir/on-stop; exit 5");
  MonitorProcess first({});
  EXPECT_TRUE(start(first, "color=red").dirty());
  first.signal(SIGKILL);
  first.wait_exit();
  MonitorProcess next({.state_dir = first.state_dir()});
  EXPECT_TRUE(start(next, "color=red").dirty()) << "the cleanup record of the first monitor counts";
}

TEST_F(OcfAgent, OtherAnswersAndProcessesOfAProbeProveNoStop) {
  write("on-stop", "exit 5");
  for (const char* probe : {"exit 1", "exit 4", "setsid sleep 5 >/dev/null 2>&1 & sleep 0.1; exit 5"}) {
    write("on-monitor", probe);
    MonitorProcess m({});
    EXPECT_TRUE(start(m, "color=red").dirty()) << probe;
  }
}

TEST_F(OcfAgent, GetsTheEnvironmentThatAgentsExpect) {
  MonitorProcess m({});
  auto online = start(m, "color=red");
  ASSERT_EQ(online.state(), State::ONLINE) << online.message();
  const std::string env = read_text(dir_.file("env-start"));
  for (const char* entry :
       {"OCF_RESKEY_color=red\n", "OCF_RESKEY_CRM_meta_timeout=12000\n", "OCF_RESOURCE_TYPE=thing\n",
        "OCF_RESOURCE_PROVIDER=test\n", "OCF_RA_VERSION_MAJOR=1\n", "OCF_RESOURCE_INSTANCE=a_b-",
        "OCF_RESKEY_CRM_meta_on_node=n1\n", "OCF_RESKEY_CRM_meta_name=start\n"})
    EXPECT_NE(env.find(entry), std::string::npos) << entry << "is missing in\n" << env;
  EXPECT_NE(read_text(dir_.file("env-monitor")).find("OCF_RESKEY_CRM_meta_interval=10000\n"),
            std::string::npos)
      << "not a probe";
  EXPECT_EQ(m.run(Order::OFFLINE, "a b").state(), State::OFFLINE);
}

// Agents plan how they stop by the time that they have.
TEST_F(OcfAgent, TheSweepStopsItAsIsUsual) {
  const std::string timeout = "OCF_RESKEY_CRM_meta_timeout=";
  auto told = [&] {
    auto lines = read_lines(dir_.file("env-stop"));
    std::erase_if(lines, [&](const auto& line) { return line.starts_with(timeout); });
    return lines;
  };
  ScratchDir state;
  std::vector<std::string> usual;
  {
    MonitorProcess m({.state_dir = state.path()});
    ASSERT_EQ(start(m, "color=red").state(), State::ONLINE);
    EXPECT_EQ(m.run(Order::OFFLINE, "a b").state(), State::OFFLINE);
    usual = told();
    ASSERT_EQ(start(m, "color=red").state(), State::ONLINE);
    m.signal(SIGKILL);
    m.wait_exit();
  }
  EXPECT_EQ(run_sweep(state.path()), 0);
  EXPECT_EQ(told(), usual);
  EXPECT_NE(read_text(dir_.file("env-stop")).find(timeout + "5000\n"), std::string::npos);
}

TEST_F(OcfAgent, IsCheckedAsDeepAsAskedFor) {
  MonitorProcess m({});
  write("rotten", "");
  ASSERT_EQ(start(m, "color=red").state(), State::ONLINE);
  ASSERT_TRUE(eventually([&] { return asked("monitor") > 5; }));
  m.run(Order::OFFLINE, "a b");
  ASSERT_EQ(start(m, "color=red", {{"CheckLevel", "10"}}).state(), State::ONLINE);
  auto failed = m.wait_state("a b", State::FAILED);
  ASSERT_TRUE(failed);
  EXPECT_NE(failed->message().find("monitor returned 1, generic error: rotten inside"), std::string::npos)
      << failed->message();
}

TEST_F(OcfAgent, WrongParametersAreNamed) {
  MonitorProcess m({});
  EXPECT_NE(start(m, "colour=red").message().find("Did you mean color?"), std::string::npos);
  EXPECT_NE(start(m, "color=").message().find("requires the parameter color"), std::string::npos);
  EXPECT_EQ(asked("start"), 0);
}

TEST_F(OcfAgent, ValidateAllOnlyWarns) {
  MonitorProcess m({});
  for (const std::string status : {"1", "2", "5", "6"}) {
    write("valid", status);
    const Report online = start(m, "color=red");
    EXPECT_EQ(online.state(), State::ONLINE) << online.message();
    EXPECT_NE(online.message().find("validate-all returned " + status), std::string::npos)
        << online.message();
  }
}

TEST_F(OcfAgent, AFailedDeepCheckIsRepeatedUntilItIsNoLongerTolerated) {
  MonitorProcess m({});
  write("meta-data", R"(<resource-agent><action name="monitor" interval="1h"/></resource-agent>)");
  write("rotten", "");
  const Parameters p = {{"Agent", "ocf:test:thing"}, {"CheckLevel", "10"}};
  m.run(Order::OPEN, "a", "ocf-agent", p);
  m.run(Order::ONLINE, "a", "", p, [](Order& o) {
    o.set_is_alive_ms(50);
    o.set_tolerated_check_failures(2);
  });
  auto failed = m.wait_state("a", State::FAILED);
  ASSERT_TRUE(failed);
  EXPECT_NE(failed->message().find("rotten inside"), std::string::npos) << failed->message();
}

}  // namespace
}  // namespace holdfast::monitor
