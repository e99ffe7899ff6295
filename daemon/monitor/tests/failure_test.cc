// Tolerated checks, and the stop that follows a failure.
#include <algorithm>

#include "harness.h"

namespace holdfast::monitor {
namespace {

class FailureWithoutLease : public ::testing::Test {
 protected:
  using Calls = std::vector<std::string>;

  void start(const std::string& type, Parameters parameters, const std::function<void(Order&)>& edit = {}) {
    parameters.emplace_back("Trace", dir_.file("trace"));
    monitor_.run(Order::OPEN, "r", type, parameters);
    ASSERT_EQ(monitor_.run(Order::ONLINE, "r", "", parameters, edit).state(), State::ONLINE);
  }
  void start_checking(const std::string& results, uint32_t tolerated) {
    start("actor", {{"Checks", results}}, [&](Order& order) {
      order.set_is_alive_ms(30);
      order.set_looks_alive_ms(10);
      order.set_tolerated_check_failures(tolerated);
    });
  }
  void fail_now() {
    monitor_.order(Order::CONTROL, "r", "", {}, [](Order& order) { order.set_control("fail-now"); });
  }
  Report failure() { return monitor_.wait_state("r", State::FAILED).value_or(Report()); }
  // The calls that have stopped or suspended the resource.
  Calls stops() {
    Calls calls = read_lines(dir_.file("trace"));
    std::erase_if(
        calls, [](const auto& call) { return call == "open r" || call == "online r" || call == "check r"; });
    return calls;
  }

  ScratchDir dir_;
  MonitorProcess monitor_{{.grant = false}};
};

class Failure : public FailureWithoutLease {
 protected:
  Failure() { monitor_.grant_for(Duration::seconds(60)); }
};

TEST_F(Failure, OfflineRunsBeforeTerminate) {
  start_checking("6", 0);
  const Report failed = failure();
  EXPECT_EQ(failed.message(), "result of check 1");
  EXPECT_EQ(failed.order(), 0U);
  EXPECT_EQ(failed.error(), static_cast<uint32_t>(ErrorCode::timeout));
  EXPECT_FALSE(failed.dirty());
  EXPECT_EQ(stops(), (Calls{"offline r", "terminate r"}));
}

TEST_F(Failure, OfflineWaitsForARunningCall) {
  start("actor", {});
  fail_now();  // The plug-in reports the failure from within its control call.
  EXPECT_FALSE(failure().dirty());
  EXPECT_EQ(stops(), (Calls{"offline r", "terminate r"}));
}

TEST_F(Failure, AHangingOfflineIsStillAFailure) {
  start("actor", {{"Offline", "hang"}}, [](Order& order) { order.set_pending_timeout_ms(500); });
  fail_now();
  const Report failed = failure();
  EXPECT_NE(failed.message().find("told to fail now"), std::string::npos) << failed.message();
  EXPECT_NE(failed.message().find("PendingTimeout"), std::string::npos) << failed.message();
  EXPECT_EQ(stops(), (Calls{"offline r", "terminate r"}));
}

TEST_F(Failure, StorageIsTerminatedAtOnce) {
  start("actor", {}, [](Order& order) { order.set_offline_after_failure(false); });
  fail_now();
  EXPECT_EQ(failure().state(), State::FAILED);
  EXPECT_EQ(stops(), Calls{"terminate r"});
}

TEST_F(FailureWithoutLease, OfflineIsSkipped) {
  start("actor", {});
  fail_now();
  EXPECT_EQ(failure().state(), State::FAILED);
  EXPECT_EQ(stops(), Calls{"terminate r"});
}

TEST_F(FailureWithoutLease, OfflineIsCancelled) {
  monitor_.bring_up_for(Duration::seconds(2), "r", "floating",
                        {{"Offline", "hang"}, {"Trace", dir_.file("trace")}});
  fail_now();
  const Report failed = failure();
  EXPECT_NE(failed.message().find("the lease expired"), std::string::npos) << failed.message();
  EXPECT_EQ(stops(), (Calls{"offline r", "hold r", "terminate r"}));
}

TEST_F(Failure, OnlyChecksInARowCount) {
  start_checking("660660666", 2);
  EXPECT_EQ(failure().message(), "result of check 9");
  EXPECT_EQ(std::ranges::count_if(monitor_.log(),
                                  [](const auto& line) { return line.find("Tolerating") != line.npos; }),
            6);
}

TEST_F(Failure, NotRunningIsNeverTolerated) {
  start_checking("62", 5);
  EXPECT_EQ(failure().message(), "result of check 2");
}

TEST_F(Failure, ALostReservationIsNeverTolerated) {
  start_checking("64", 5);
  EXPECT_EQ(failure().message(), "result of check 2");
  EXPECT_EQ(stops(), Calls{"terminate r"});
}

TEST_F(Failure, ACheckBeyondPendingTimeoutIsTolerated) {
  start("actor", {{"IsAlive", "hang"}}, [](Order& order) {
    order.set_is_alive_ms(20);
    order.set_pending_timeout_ms(300);
    order.set_tolerated_check_failures(2);
    order.set_offline_after_failure(false);
  });
  EXPECT_NE(failure().message().find("has not answered"), std::string::npos);
  EXPECT_TRUE(std::ranges::any_of(monitor_.log(),
                                  [](const auto& line) { return line.find("check 2 of 2") != line.npos; }));
}

}  // namespace
}  // namespace holdfast::monitor
