#include "resources/common/process/output.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <atomic>
#include <future>
#include <thread>

namespace holdfast::program {
namespace {

TEST(Output, CountsWhatItDropsOfABabbler) {
  std::vector<std::string> told;
  {
    auto output = Output::make([&](std::string line) { told.push_back(std::move(line)); });
    ASSERT_TRUE(output);
    for (int i = 0; i < 1500; ++i) {
      const std::string line = "line " + std::to_string(i) + "\n";
      ASSERT_EQ(write((*output)->write_end(), line.data(), line.size()), static_cast<ssize_t>(line.size()));
    }
    EXPECT_EQ((*output)->last_lines().back(), "line 1499") << "what it said last is known all the same";
  }
  ASSERT_EQ(told.size(), 1001U);
  EXPECT_EQ(told[999], "line 999");
  EXPECT_EQ(told[1000].find("Dropped 500 lines"), 0U) << told[1000];
}

TEST(Output, OfOneThatNeverStopsKeepsNoOtherWaiting) {
  auto babbler = Output::make({}).value();
  std::atomic<bool> heard = false;
  std::thread babbles([&] {
    const std::string lines(4096, '\n');
    while (!heard) ASSERT_GT(write(babbler->write_end(), lines.data(), lines.size()), 0);
  });
  std::promise<std::string> said;
  auto other = Output::make([&](std::string line) { said.set_value(std::move(line)); }).value();
  EXPECT_EQ(write(other->write_end(), "hello\n", 6), 6);
  EXPECT_EQ(said.get_future().get(), "hello");
  heard = true;
  babbles.join();
}

}  // namespace
}  // namespace holdfast::program
