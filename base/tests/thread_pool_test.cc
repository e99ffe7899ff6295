#include "base/threads/thread_pool.h"

#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>
#include <future>
#include <list>
#include <numeric>
#include <vector>

#include "base/io/read_file.h"
#include "base/threads/periodic_task.h"
#include "base/time/clock.h"

namespace holdfast {
namespace {

bool comes_true(const std::function<bool()>& condition) {
  const Instant until = uptime_now() + Duration::seconds(60);
  while (!condition() && uptime_now() < until) sleep_for(Duration::milliseconds(1));
  return condition();
}

int threads_named(const std::string& name) {
  int count = 0;
  for (const auto& thread : std::filesystem::directory_iterator("/proc/self/task"))
    count += read_file(thread.path() / "comm").value_or("") == name + "\n";
  return count;
}

TEST(ThreadPool, WhatBlocksDelaysNothingAndItsThreadsAreGivenBack) {
  std::promise<void> let_go;
  const auto begun = std::make_shared<std::atomic<int>>(0);
  {
    ThreadPool pool("tried", {.threads = 2, .grows = true});
    const std::shared_future<void> gate = let_go.get_future();
    for (int i = 0; i < 100; ++i) pool.post([begun, gate] { ++*begun, gate.wait(); });
    EXPECT_TRUE(comes_true([&] { return *begun == 100; }));
    let_go.set_value();
    EXPECT_TRUE(comes_true([] { return threads_named("tried") == 2; }));
  }
  EXPECT_TRUE(comes_true([] { return threads_named("tried") == 0; }));
}

TEST(ThreadPool, ALaneKeepsItsOrderAndFinishesWhenItIsGone) {
  ThreadPool pool("lanes", {.threads = 4, .grows = true});
  std::vector<int> done, wanted(10'000);
  std::iota(wanted.begin(), wanted.end(), 0);
  std::atomic<bool> finished = false;
  {
    const auto lane = pool.make_executor();
    for (const int i : wanted) lane->post([&done, i] { done.push_back(i); });
    lane->post([&] { finished = true; });
  }
  ASSERT_TRUE(comes_true([&] { return finished.load(); }));
  EXPECT_EQ(done, wanted);
}

TEST(PeriodicTask, ComesAgainWhenItSaidSoThoughAnotherOneBlocks) {
  std::promise<void> let_go;
  PeriodicTask blocks([gate = let_go.get_future().share()] { return gate.wait(), Instant::infinite(); });
  std::atomic<int> steps = 0;
  Instant not_before;
  PeriodicTask counts([&] {
    EXPECT_GE(uptime_now(), not_before);
    return not_before = ++steps < 5 ? uptime_now() + Duration::milliseconds(2) : Instant::infinite();
  });
  blocks.wake();
  counts.wake();
  EXPECT_TRUE(comes_true([&] { return steps == 5; }));
  let_go.set_value();
}

TEST(PeriodicTask, OfManyThatAreDueTogetherNoneWaitsForThoseThatBlock) {
  std::promise<void> let_go;
  const auto gate = let_go.get_future().share();
  std::atomic<int> begun = 0;
  std::list<PeriodicTask> tasks;
  for (int i = 0; i < 200; ++i)
    tasks.emplace_back([&begun, gate, blocks = i % 10 == 3] {
      ++begun;
      if (blocks) gate.wait();
      return Instant::infinite();
    });
  const Instant due = uptime_now() + Duration::milliseconds(20);
  for (PeriodicTask& task : tasks) task.wake(due);
  EXPECT_TRUE(comes_true([&] { return begun == 200; }));
  let_go.set_value();
  tasks.clear();
  EXPECT_EQ(begun, 200);
}

TEST(PeriodicTask, MissesNoWakeDuringAStepAndIsWaitedFor) {
  std::atomic<int> begun = 0, allowed = 0, ended = 0;
  PeriodicTask task([&] {
    const int mine = ++begun;
    EXPECT_TRUE(comes_true([&] { return allowed >= mine; }));
    sleep_for(Duration::milliseconds(5));
    ++ended;
    return Instant::infinite();
  });
  task.wake();
  ASSERT_TRUE(comes_true([&] { return begun == 1; }));
  task.wake();
  allowed = 1;
  ASSERT_TRUE(comes_true([&] { return begun == 2; }));
  allowed = 2;
  task.stop();
  EXPECT_EQ(ended, 2);
}

}  // namespace
}  // namespace holdfast
