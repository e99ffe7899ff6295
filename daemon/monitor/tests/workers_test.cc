// Resources without a control group, whose workers have lost the mark in their environment.
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <fstream>

#include "base/process/process.h"
#include "harness.h"

namespace holdfast::monitor {
namespace {

// The parameter is a command prefix that detaches the master from the resource.
class Workers : public ::testing::TestWithParam<const char*> {
 protected:
  void SetUp() override {
    if (geteuid() != 0) GTEST_SKIP() << "su needs root";
    write("master", "echo $$ >master.pid; sleep 1000 & echo $! >worker.new; mv worker.new worker.pid; wait");
    const std::string launch = std::string(GetParam()) + " 'setsid " + dir_.file("master") + " &'";
    write("program", launch + "; exec sleep 1000");
    write("service", "case $1 in\nstart) " + launch + R"(; until [ -f worker.pid ]; do sleep 0.01; done ;;
stop) [ ! -f master.pid ] || kill -9 $(cat master.pid); rm -f master.pid ;;
status) [ -f master.pid ] && kill -0 $(cat master.pid) || exit 3 ;;
esac)");
  }
  void write(const std::string& name, const std::string& script) {
    std::ofstream(dir_.file(name)) << "#!/bin/sh\ncd " << dir_.path() << "\n" << script << "\n";
    chmod(dir_.file(name).c_str(), 0755);
  }
  Parameters service() const { return {{"Script", dir_.file("service")}, {"ControlGroup", "off"}}; }
  void start_service(MonitorProcess& monitor) {
    monitor.bring_up("r", "script", service());
    find_worker();
  }
  void find_worker() {
    ASSERT_TRUE(eventually([&] { return (worker_ = pid_in("worker.pid")) > 0; }));
    started_ = read_process(worker_).value().start_ticks;
  }
  pid_t pid_in(const std::string& name) { return atoi(read_text(dir_.file(name)).c_str()); }
  bool worker_runs() const { return runs(worker_, started_); }
  void TearDown() override {
    if (worker_runs()) kill(worker_, SIGKILL);
  }

  ScratchDir dir_;
  pid_t worker_ = 0;
  uint64_t started_ = 0;
};

TEST_P(Workers, AreGoneWhenTheResourceIsOffline) {
  MonitorProcess monitor({});
  start_service(monitor);
  EXPECT_EQ(monitor.run(Order::OFFLINE, "r").state(), State::OFFLINE);
  EXPECT_FALSE(worker_runs());
}

TEST_P(Workers, AreGoneAfterTheMasterCrashed) {
  MonitorProcess monitor({});
  start_service(monitor);
  ASSERT_GT(pid_in("master.pid"), 0);
  kill(pid_in("master.pid"), SIGKILL);
  ASSERT_TRUE(monitor.wait_state("r", State::FAILED));
  EXPECT_FALSE(worker_runs());
}

TEST_P(Workers, AreSuspendedWhenTheLeaseExpires) {
  MonitorProcess monitor({.grant = false});
  monitor.bring_up_for(Duration::seconds(2), "r", "script", service());
  find_worker();
  ASSERT_TRUE(monitor.wait_report([](const Report& report) { return report.held(); }));
  EXPECT_TRUE(eventually([&] { return read_process(worker_).value().state == 'T'; }));
}

TEST_P(Workers, AreCleanedUpAfterTheMonitorWasKilled) {
  const ScratchDir state;
  MonitorProcess monitor({.state_dir = state.path()});
  start_service(monitor);
  monitor.signal(SIGKILL);
  monitor.wait_exit();
  EXPECT_EQ(run_sweep(state.path()), 0);
  EXPECT_FALSE(worker_runs());
}

TEST_P(Workers, OfAnotherResourceKeepRunning) {
  MonitorProcess monitor({});
  monitor.bring_up("other", "generic-program",
                   {{"CommandLine", "/usr/bin/env -i sleep 1000"}, {"ControlGroup", "off"}});
  start_service(monitor);
  EXPECT_EQ(monitor.run(Order::OFFLINE, "other").state(), State::OFFLINE);
  EXPECT_TRUE(worker_runs());
}

INSTANTIATE_TEST_SUITE_P(Detached, Workers, ::testing::Values("env -i sh -c", "su - root -s /bin/sh -c"),
                         [](const auto& info) { return info.index == 0 ? "EmptyEnvironment" : "Su"; });

class ProgramWorkers : public Workers {};

TEST_P(ProgramWorkers, AreGoneWhenTheResourceIsOffline) {
  MonitorProcess monitor({});
  monitor.bring_up("r", "generic-program", {{"CommandLine", dir_.file("program")}, {"ControlGroup", "off"}});
  find_worker();
  EXPECT_EQ(monitor.run(Order::OFFLINE, "r").state(), State::OFFLINE);
  EXPECT_FALSE(worker_runs());
}

INSTANTIATE_TEST_SUITE_P(Detached, ProgramWorkers, ::testing::Values("env -i sh -c"),
                         [](const auto&) { return "EmptyEnvironment"; });

}  // namespace
}  // namespace holdfast::monitor
