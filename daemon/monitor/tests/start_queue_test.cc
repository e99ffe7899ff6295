#include "monitor/runtime/start_queue.h"

#include <gtest/gtest.h>

namespace holdfast::monitor {
namespace {

class Starts : public testing::Test {
 protected:
  std::vector<ToMonitor> add(Order::Action action, const std::string& resource,
                             const std::string& type = "") {
    ToMonitor message;
    message.mutable_order()->set_starts_first(type == std::string("physical-disk") ||
                                              type == std::string("ip-address"));
    message.mutable_order()->set_action(action);
    message.mutable_order()->set_resource(resource);
    return queue_.add(message, now_);
  }
  void start(int resources) {
    for (int i = 0; i < resources; ++i)
      for (auto action : {Order::OPEN, Order::ONLINE}) EXPECT_TRUE(add(action, std::to_string(i)).empty());
  }
  int begun_after(Duration time) {
    now_ = now_ + time;
    int resources = 0;
    while (!queue_.next(now_).empty()) ++resources;
    return resources;
  }

  bool room_ = false;
  Instant now_ = Instant{} + Duration::seconds(100);
  StartQueue queue_{[this] { return room_; }};
};

TEST_F(Starts, AllBeginWhileThereIsRoom) {
  room_ = true;
  start(500);
  EXPECT_EQ(begun_after({}), 500);
  EXPECT_TRUE(queue_.empty());
}

TEST_F(Starts, ABusyMachineDelaysThemAndStopsNone) {
  start(500);
  EXPECT_EQ(begun_after({}), StartQueue::burst);
  EXPECT_EQ(begun_after(StartQueue::interval * 3), 3);
  EXPECT_EQ(begun_after(StartQueue::wait_max), 500 - StartQueue::burst - 3);
}

TEST_F(Starts, AnEndWaitsForNoOtherResourceAndComesAfterItsOwnStart) {
  start(500);
  std::vector<Order::Action> actions;
  for (const auto& message : add(Order::TERMINATE, "499")) actions.push_back(message.order().action());
  EXPECT_EQ(actions, (std::vector{Order::OPEN, Order::ONLINE, Order::TERMINATE}));
  EXPECT_EQ(begun_after(StartQueue::wait_max), 499);
}

TEST_F(Starts, DisksAndAddressesGoFirstButNotForEver) {
  const auto next = [&] { return queue_.next(now_).at(0).order().resource(); };
  start(2);
  add(Order::ONLINE, "disk", "physical-disk");
  add(Order::ONLINE, "address", "ip-address");
  for (const char* wanted : {"disk", "address", "0"}) EXPECT_EQ(next(), wanted);
  now_ = now_ + StartQueue::wait_max;
  add(Order::ONLINE, "late", "ip-address");
  for (const char* wanted : {"1", "late"}) EXPECT_EQ(next(), wanted);
  EXPECT_TRUE(queue_.empty());
}

TEST_F(Starts, AGrantOvertakesThem) {
  start(500);
  ToMonitor message;
  message.mutable_grant();
  EXPECT_EQ(queue_.add(message, now_).size(), 1U);
}

}  // namespace
}  // namespace holdfast::monitor
