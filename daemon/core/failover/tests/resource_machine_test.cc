#include "core/failover/executor/resource_machine.h"

#include <gtest/gtest.h>

#include "base/tests/random.h"
#include "model/properties/bounds.h"

namespace holdfast::core {
namespace {

using M = ResourceMachine;
using monitor::Order;

class OneResource : public ::testing::Test {
 protected:
  void order(Order::Action action) { machine.on_order(action, facts, now); }
  void report(monitor::State state, bool is_solicited = true, ErrorCode error = ErrorCode::ok,
              bool is_dirty = false) {
    monitor::Report message;
    message.set_state(state);
    message.set_order(is_solicited ? 1 : 0);
    message.set_error(static_cast<uint32_t>(error));
    message.set_dirty(is_dirty);
    machine.on_report(message, facts, now);
  }
  void start() {
    order(Order::ONLINE);
    report(monitor::ONLINE);
    ASSERT_TRUE(machine.is<M::Online>());
  }
  void crash(M::Blame blame = M::Blame::resource) {
    start();
    report(monitor::FAILED, false, ErrorCode::io);
    machine.count_failure(facts, blame, now);
  }
  Duration pause() const { return machine.may_start_at(facts) - now; }

  M machine;
  failover::ResourceFacts facts = failover::read_resource(Tree(), "r");
  Instant now{1'000'000'000};
};

TEST_F(OneResource, RestartsUpToItsThresholdWithinThePeriod) {
  for (int round = 0; round < 2; ++round) {
    now = now + facts.restart_period + Duration::seconds(1);
    for (int restart = 0; restart < 3; ++restart) {
      crash();
      EXPECT_EQ(machine.visible_state(), ResourceState::online_pending);
      EXPECT_EQ(pause(), facts.restart_delay);
    }
  }
  crash();
  EXPECT_TRUE(machine.is<M::Exhausted>());
}

TEST_F(OneResource, ACancelledRestartCountsOneFailure) {
  crash();
  machine.cancel_restart(now);
  EXPECT_EQ(pause(), Duration::seconds(60));
  for (int restart = 0; restart < 2; ++restart) {
    crash();
    EXPECT_TRUE(machine.is<M::Restarting>());
  }
  crash();
  EXPECT_TRUE(machine.is<M::Exhausted>());
}

TEST_F(OneResource, PausesBetweenRetriesDoubleUpToAnHour) {
  facts.restart_threshold = 0;
  for (const int64_t minutes : {1, 2, 4, 8, 16, 32, 60, 60}) {
    crash();
    EXPECT_EQ(pause(), Duration::seconds(60 * minutes));
  }
  start();
  now = now + proven_after;
  report(monitor::FAILED, false);
  machine.count_failure(facts, M::Blame::resource, now);
  EXPECT_EQ(pause(), Duration::seconds(60)) << "a successful run starts the sequence again";
  facts.retry_period_ms = 5000;
  EXPECT_EQ(pause(), Duration::seconds(5));
  facts.retry_period_ms = infinite;
  EXPECT_EQ(machine.may_start_at(facts), Instant::infinite());
}

TEST_F(OneResource, ARunThatEndsWithAnOrderAlsoResetsThePauses) {
  facts.restart_threshold = 0;
  crash();
  crash();
  start();
  now = now + proven_after;
  order(Order::OFFLINE);
  report(monitor::OFFLINE);
  crash();
  EXPECT_EQ(pause(), Duration::seconds(60));
}

TEST_F(OneResource, MaintenanceAndASharedOutageUseNoRestart) {
  facts.restart_threshold = 0;
  crash(M::Blame::maintenance);
  EXPECT_EQ(machine.visible_state(), ResourceState::failed);
  crash(M::Blame::storage);
  EXPECT_TRUE(machine.is<M::Restarting>());
  EXPECT_EQ(machine.failures(), 0U);
}

TEST_F(OneResource, AnUnsolicitedReportDoesNotProveAStop) {
  start();
  order(Order::TERMINATE);
  report(monitor::OFFLINE, false);
  EXPECT_TRUE(machine.is_active());
  report(monitor::OFFLINE);
  EXPECT_TRUE(machine.is<M::Offline>());
}

TEST_F(OneResource, AFailedStopKeepsItActiveAndRemembersTheFailure) {
  start();
  report(monitor::FAILED, false, ErrorCode::io, true);
  ASSERT_EQ(machine.deadline(), now);
  ASSERT_TRUE(machine.on_deadline(now));
  order(Order::TERMINATE);
  report(monitor::FAILED, true, ErrorCode::io);
  EXPECT_TRUE(machine.is_stuck() && machine.is_active());
  machine.forget_failures();
  ASSERT_TRUE(machine.on_deadline(now = machine.deadline()));
  order(Order::TERMINATE);
  report(monitor::OFFLINE);
  EXPECT_TRUE(machine.is<M::Crashed>());
}

TEST_F(OneResource, OnlyACleanupStopsAnOrphan) {
  start();
  machine.on_orphaned("a process remains", true);
  report(monitor::OFFLINE);
  EXPECT_TRUE(machine.is_stuck() && machine.awaits_cleanup());
  machine.on_examined();
  machine.on_cleaned_up();
  EXPECT_TRUE(machine.is<M::Offline>());
}

// R7 rests on this: neither time nor a report of progress makes a running resource count as stopped.
TEST_F(OneResource, OnlyAReportOfItsEndMakesItInactive) {
  constexpr monitor::State states[] = {monitor::ONLINE, monitor::ONLINE_PENDING, monitor::OFFLINE_PENDING,
                                       monitor::OFFLINE, monitor::FAILED};
  Random random(1);
  for (int step = 0; step < 20'000; ++step) {
    if (machine.is<M::Crashed>()) machine.count_failure(facts, M::Blame::resource, now);
    if (!machine.is_active()) order(Order::ONLINE);
    if (machine.is<M::Online>() && random.below(4) == 0) order(Order::OFFLINE);
    now = now + Duration::seconds(static_cast<int64_t>(random.below(100)));
    if (now >= machine.deadline() && machine.on_deadline(now)) order(Order::TERMINATE);
    ASSERT_TRUE(machine.is_active()) << step;
    const monitor::State state = states[random.below(std::size(states))];
    const bool is_dirty = random.below(3) == 0, is_solicited = random.below(2) == 0;
    report(state, is_solicited, random.below(2) == 0 ? ErrorCode::ok : ErrorCode::timeout, is_dirty);
    ASSERT_TRUE(machine.is_active() || state == monitor::OFFLINE || (state == monitor::FAILED && !is_dirty))
        << step;
  }
}

}  // namespace
}  // namespace holdfast::core
