// Calls that never return, and crashes: the monitor ends for them, and says whose fault it was.
#include <signal.h>

#include "harness.h"

namespace holdfast::monitor {
namespace {

constexpr int deadlock_status = 21;

std::function<void(Order&)> time_limit(uint32_t deadlock_ms, uint32_t pending_ms = 20000) {
  return [=](Order& order) {
    order.set_deadlock_timeout_ms(deadlock_ms);
    order.set_pending_timeout_ms(pending_ms);
    order.set_is_alive_ms(20);
  };
}

TEST(Deadlock, AHangingCheckEndsTheMonitorAfterTheOthers) {
  ScratchDir dir;
  MonitorProcess m({});
  m.bring_up("other", "actor", {{"Trace", dir.file("trace")}});
  Parameters p = {{"IsAlive", "hang"}};
  m.run(Order::OPEN, "r", "actor", p, time_limit(300));
  ASSERT_EQ(m.run(Order::ONLINE, "r", "", p, time_limit(300)).state(), State::ONLINE);
  EXPECT_EQ(m.wait_exit(), deadlock_status);
  EXPECT_EQ(m.faulting_plugin(), "r.is_alive hangs");
  EXPECT_EQ(read_lines(dir.file("trace")).back(), "terminate other");
}

TEST(Deadlock, EveryCallIsJudged) {
  struct Case {
    const char* parameter;
    Order::Action action;
    const char* says;
  };
  for (const Case& c :
       {Case{"Open", Order::OPEN, "r.open hangs"}, Case{"Terminate", Order::TERMINATE, "r.terminate hangs"},
        Case{"Control", Order::CONTROL, "r.control hangs"}, Case{"Close", Order::CLOSE, "r.close hangs"}}) {
    MonitorProcess m({});
    Parameters p = {{c.parameter, "hang"}};
    m.order(Order::OPEN, "r", "actor", p, time_limit(300));
    if (c.action != Order::OPEN) m.order(Order::ONLINE, "r", "", p, time_limit(300));
    if (c.action == Order::TERMINATE) {
      ASSERT_TRUE(m.wait_state("r", State::ONLINE));
    }
    m.order(c.action, "r", "", p, time_limit(300));
    EXPECT_EQ(m.wait_exit(), deadlock_status) << c.parameter;
    EXPECT_EQ(m.faulting_plugin(), c.says);
  }
}

// PendingTimeout ends it in its own way first; the thread that never comes back costs the monitor later.
TEST(Deadlock, AnOfflineThatNeverReturnsIsTerminatedFirst) {
  MonitorProcess m({});
  Parameters p = {{"Offline", "hang"}};
  m.run(Order::OPEN, "r", "actor", p, time_limit(300, 100));
  m.run(Order::ONLINE, "r", "", p, time_limit(300, 100));
  auto offline = m.run(Order::OFFLINE, "r", "", p, time_limit(300, 100));
  EXPECT_EQ(offline.state(), State::OFFLINE);
  EXPECT_TRUE(offline.dirty());
  EXPECT_EQ(m.wait_exit(30000), deadlock_status);
  EXPECT_EQ(m.faulting_plugin(), "r.offline hangs");
}

TEST(Deadlock, ProgressIsNoDeadlock) {
  MonitorProcess m({});
  m.run(Order::OPEN, "r", "actor", {}, time_limit(200));
  auto online = m.run(Order::ONLINE, "r", "", {{"Online", "slow"}, {"Delay", "1800"}}, time_limit(200, 1000));
  EXPECT_EQ(online.state(), State::ONLINE) << online.message();
}

// The call was not slow, the whole process was.
TEST(Deadlock, AStoppedProcessIsNone) {
  MonitorProcess m({});
  m.run(Order::OPEN, "r", "actor", {}, time_limit(400));
  uint64_t control = m.order(Order::CONTROL, "r", "", {}, [](Order& o) { o.set_control("nap-300"); });
  m.pump_until([] { return false; }, 100);
  m.signal(SIGSTOP);
  m.pump_until([] { return false; }, 600);
  m.signal(SIGCONT);
  EXPECT_TRUE(m.result_of(control));
  EXPECT_FALSE(m.wait_exit(1500));
  EXPECT_EQ(m.faulting_plugin(), "");
}

TEST(FaultingPlugin, ACrashNamesItsResource) {
  for (const char* how : {"crash", "overflow"}) {
    MonitorProcess m({});
    m.bring_up("innocent", "actor", {});
    m.run(Order::OPEN, "guilty", "actor");
    m.order(Order::ONLINE, "guilty", "", {{"Online", how}});
    EXPECT_EQ(m.wait_exit(), 128 + (how == std::string("crash") ? SIGABRT : SIGSEGV));
    EXPECT_EQ(m.faulting_plugin(), "guilty.online crashes") << how;
  }
  MonitorProcess m({});
  m.bring_up("r", "actor", {{"Terminate", "crash"}});
  m.order(Order::TERMINATE, "r");
  EXPECT_EQ(m.wait_exit(), 128 + SIGABRT);
  EXPECT_EQ(m.faulting_plugin(), "r.terminate crashes");
}

TEST(Monitor, AnswersWhetherItRuns) {
  MonitorProcess m({});
  ToMonitor ping;
  ping.set_ping(7);
  m.send(ping);
  EXPECT_TRUE(m.pump_until([&] { return m.pong() == 7; }, 10000));
}

}  // namespace
}  // namespace holdfast::monitor
