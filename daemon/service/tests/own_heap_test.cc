#include "service/host/own_heap.h"

#include <gtest/gtest.h>
#include <malloc.h>

#include <string>
#include <thread>
#include <vector>

#include "base/time/clock.h"

namespace holdfast {
namespace {

TEST(OwnHeap, MemoryPassedBetweenThreadsIsFreed) {
  keep_to_own_heap();
  const size_t most = mallinfo2().uordblks + (256 << 10);
  for (const size_t bytes : {32, 4096, 32, 100'000}) {
    const size_t count = (1 << 20) / bytes;
    std::vector<std::string> ours(count, std::string(bytes, 'x')), theirs;
    std::thread([&] { theirs = ours; }).join();
    std::thread other([&] { ours = std::vector<std::string>(); });
    theirs = std::vector<std::string>();
    other.join();
    const Instant until = uptime_now() + Duration::seconds(60);
    while (mallinfo2().uordblks > most && uptime_now() < until) sleep_for(Duration::milliseconds(1));
    ASSERT_LE(mallinfo2().uordblks, most) << "pieces of " << bytes;
  }
}

}  // namespace
}  // namespace holdfast
