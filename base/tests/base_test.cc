#include <gtest/gtest.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <future>
#include <mutex>
#include <thread>
#include <vector>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/io/read_file.h"
#include "base/process/process.h"
#include "base/process/process_table.h"
#include "base/text/shell_word.h"
#include "base/text/utf8.h"
#include "base/threads/priority.h"
#include "base/threads/thread_pool.h"
#include "base/time/clock.h"
#include "base/time/time.h"
#include "base/version.h"

namespace holdfast {
namespace {

TEST(ReadFile, SaysWhyNot) {
  EXPECT_EQ(read_file("/nowhere/at/all").error().code, ErrorCode::not_found);
  EXPECT_EQ(read_file("/proc/self/status/x").error().code, ErrorCode::not_found);
  const auto folder = read_file("/tmp");
  ASSERT_FALSE(folder) << "not an empty file";
  EXPECT_EQ(folder.error().text(), "Cannot read /tmp: Is a directory");
  EXPECT_GT(read_file("/proc/self/status").value_or("").size(), 100u) << "its size is not known before";
}

TEST(Crc32c, MatchesRfc3720Vectors) {
  uint8_t zeros[32] = {}, ones[32], up[32];
  memset(ones, 0xff, sizeof ones);
  for (int i = 0; i < 32; ++i) up[i] = static_cast<uint8_t>(i);
  EXPECT_EQ(crc32c(zeros, 32), 0x8a9136aau);
  EXPECT_EQ(crc32c(ones, 32), 0x62a8ab43u);
  EXPECT_EQ(crc32c(up, 32), 0x46dd794eu);
  EXPECT_EQ(crc32c(up + 7, 25, crc32c(up, 7)), crc32c(up, 32));
  for (size_t from = 0; from < 9; ++from)
    for (size_t size = 0; size + from <= 32; ++size)
      EXPECT_EQ(crc32c_by_table(up + from, size, 7), crc32c(up + from, size, 7));
}

TEST(Utf8, KeepsCharactersWholeAndReplacesTheRest) {
  EXPECT_EQ(to_utf8("caf\xc3\xa9 \xe2\x82\xac \xf0\x9f\x98\x80"),
            "caf\xc3\xa9 \xe2\x82\xac \xf0\x9f\x98\x80");
  EXPECT_EQ(to_utf8("caf\xe9"), "caf?");
  EXPECT_EQ(to_utf8("\xc0\xaf \xed\xa0\x80 \xf4\x90\x80\x80 \x80"), "?? ??? ???? ?");
  EXPECT_EQ(to_utf8("ab\xe2\x82"), "ab??");
  EXPECT_EQ(to_utf8("ab\xe2\x82\xac", 4), "ab");
  EXPECT_EQ(to_utf8("ab\xe2\x82\xac", 5), "ab\xe2\x82\xac");
  EXPECT_EQ(to_utf8(std::string_view("\0x", 2)), std::string("\0x", 2));
}

TEST(Error, NumbersOfMessagesBecomeCodesThatExist) {
  EXPECT_EQ(error_code_from(1), ErrorCode::invalid_argument);
  EXPECT_EQ(error_code_from(20), ErrorCode::cancelled);
  // Truncated to 16 bits, 65536 would mean `ok`.
  for (uint64_t number : {uint64_t{0}, uint64_t{21}, uint64_t{65536}, UINT64_MAX})
    EXPECT_EQ(error_code_from(number), ErrorCode::internal) << number;
}

TEST(NodeSet, IteratesInOrder) {
  NodeSet set;
  set.add(NodeId{64});
  set.add(NodeId{3});
  set.add(NodeId{1});
  EXPECT_EQ(to_string(set), "{1,3,64}");
  EXPECT_EQ(set.lowest(), NodeId{1});
  EXPECT_FALSE(set.contains(NodeId{0}));
  EXPECT_FALSE(set.contains(NodeId{65}));
}

TEST(ReservationKey, PacksItsParts) {
  auto key = ReservationKey::make(0xabcd, 0x123456789a, NodeId{7});
  EXPECT_EQ(to_string(key), "0xabcd123456789a07");
  EXPECT_EQ(key.counter(), 0x123456789aULL);
  EXPECT_EQ(key.node(), NodeId{7});
  EXPECT_EQ(key.tag(), 0xabcd);
}

// NTP clients slew CLOCK_MONOTONIC and CLOCK_BOOTTIME, so these clocks drift away from the lease clock.
TEST(Clock, LeaseClockIsNotSlewed) {
  const auto read = [](clockid_t id) {
    timespec t{};
    clock_gettime(id, &t);
    return Duration::seconds(t.tv_sec) + Duration{t.tv_nsec};
  };
  const Duration raw = read(CLOCK_MONOTONIC_RAW), asleep = read(CLOCK_BOOTTIME) - read(CLOCK_MONOTONIC);
  const Duration ours{uptime_now().ns};
  EXPECT_GE(ours, raw + asleep - Duration::milliseconds(1));
  EXPECT_LT(ours, read(CLOCK_MONOTONIC_RAW) + asleep + Duration::milliseconds(1));
}

TEST(Version, OnlyNeighboursMeet) {
  EXPECT_EQ(common_version(protocol_version_max, protocol_version_max + 1), protocol_version_max);
  EXPECT_EQ(common_version(protocol_version_max + 1, protocol_version_max + 2), 0u);
  EXPECT_TRUE(understands_client(1, 2)) << "for good";
  EXPECT_TRUE(understands_client(protocol_version_max, protocol_version_max + 1));
  EXPECT_FALSE(understands_client(protocol_version_max + 1, protocol_version_max + 2));
}

TEST(Error, TellsUncertainty) {
  EXPECT_TRUE((Error{ErrorCode::timeout}.uncertain()));
  EXPECT_FALSE((Error{ErrorCode::conflict}.uncertain()));
}

TEST(WaitingRoom, WhoCameLastIsCalledFirst) {
  std::mutex mutex;
  std::condition_variable changed;
  WaitingRoom room;
  std::vector<int> steps;
  std::vector<std::jthread> threads;
  std::unique_lock lock(mutex);
  for (const int number : {1, 2, 3}) {
    threads.emplace_back([&, number] {
      std::unique_lock own(mutex);
      steps.push_back(number);
      changed.notify_all();
      room.wait(own);
      steps.push_back(number);
      changed.notify_all();
    });
    changed.wait(lock, [&] { return steps.size() == threads.size(); });
  }
  for (size_t called = 1; called <= threads.size(); ++called) {
    room.notify_one();
    changed.wait(lock, [&] { return steps.size() == threads.size() + called; });
  }
  EXPECT_EQ(steps, (std::vector{1, 2, 3, 3, 2, 1}));
}

TEST(ThreadPool, RunsAllWorkFromAnyThread) {
  ThreadPool pool("test", {.threads = 3});
  for (int round = 0; round < 2000; ++round) {
    const int pieces = 1 + round % 7;
    const auto left = std::make_shared<std::atomic<int>>(pieces);
    const auto done = std::make_shared<std::promise<void>>();
    auto all = done->get_future();
    for (int piece = 0; piece < pieces; ++piece)
      pool.post(std::to_string(piece % (1 + round % 5)), [left, done] {
        if (--*left == 0) done->set_value();
      });
    ASSERT_EQ(all.wait_for(std::chrono::seconds(30)), std::future_status::ready) << round;
  }
}

TEST(ThreadPool, NobodysLongWorkKeepsTheOthersWaiting) {
  ThreadPool pool("test", {.threads = 2});
  std::promise<void> other, all;
  const auto other_done = other.get_future().share();
  std::atomic<int> done = 0;
  for (int i = 0; i < 3; ++i)
    pool.post("greedy", [&] {
      other_done.wait();
      if (++done == 3) all.set_value();
    });
  pool.post("other", [&] { other.set_value(); });
  EXPECT_EQ(all.get_future().wait_for(std::chrono::seconds(20)), std::future_status::ready);
}

TEST(Utf8, OneLineIsWhatItSeems) {
  EXPECT_EQ(in_one_line("Größe 5 €"), "Größe 5 €");
  EXPECT_EQ(in_one_line("a\nb\t\x1b[31m\x7f\xff"), "a\\nb\\t\\x1b[31m\\x7f?");
  EXPECT_EQ(in_one_line("x\u202ey\u2028\u0085"), "x\\u202ey\\u2028\\x85");
  EXPECT_EQ(in_one_line("ab\ncd", 3), "ab") << "nothing is cut in the middle";
}

TEST(ShellWord, ReachesTheProgramAsItIs) {
  EXPECT_EQ(shell_word("/srv/data-1"), "/srv/data-1");
  for (const char* text :
       {"", "a b", "it's", "$(id)", "`id`", "a;b", "*", "~", "a\\x2db", "two\nlines", "#"}) {
    const auto said = run_program({"sh", "-c", "printf '<%s>' " + shell_word(text)}, Duration::seconds(10));
    ASSERT_TRUE(said) << said.error().text();
    EXPECT_EQ(said->output, std::string("<") + text + ">");
  }
}

// The marks are found after an exec, and with concurrent scans.
TEST(ProcessTable, KnowsTheMarksOfWhoRuns) {
  const pid_t child = fork();
  if (child == 0) {
    execl("/bin/sh", "sh", "-c",
          "export HOLDFAST_TEST=first; sh -c 'sleep 0.05; HOLDFAST_TEST=second INVOCATION_ID=of-systemd exec "
          "sleep 100' & wait",
          nullptr);
    _exit(127);
  }
  const auto count = [](const std::string& mark) {
    const auto table = scan_processes();
    return std::count_if(table.begin(), table.end(), [&](const auto& p) { return p.has(mark); });
  };
  const auto comes = [&](const std::string& mark) {
    const Instant until = uptime_now() + Duration::seconds(20);
    while (count(mark) == 0 && uptime_now() < until) usleep(1000);
    return count(mark);
  };
  EXPECT_EQ(comes("HOLDFAST_TEST=second"), 1);
  EXPECT_EQ(count("HOLDFAST_TEST=first"), 0);
  EXPECT_EQ(count("INVOCATION_ID=of-systemd"), 1) << "units are known by it";
  std::atomic<int> missed = 0;
  std::vector<std::thread> threads;
  for (int i = 0; i < 8; ++i)
    threads.emplace_back([&] {
      for (int n = 0; n < 10; ++n) missed += count("HOLDFAST_TEST=second") != 1;
    });
  for (auto& thread : threads) thread.join();
  EXPECT_EQ(missed, 0);
  for (const auto& process : scan_processes())
    if (process.parent == child) kill(process.pid, SIGKILL);
  EXPECT_EQ(waitpid(child, nullptr, 0), child);
  EXPECT_EQ(count("HOLDFAST_TEST=second"), 0);
}

}  // namespace
}  // namespace holdfast
