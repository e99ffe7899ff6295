// A cluster-aware counter. It keeps its state in the cluster database, so the next node continues the count.
// To run it as a resource:
//   holdfast resource create counter --group web --type generic-program CommandLine=/usr/local/bin/counter
// Build: c++ -std=c++17 counter.cpp $(pkg-config --cflags --libs holdfast)
#include <holdfast/cluster.hpp>

#include <chrono>
#include <cstdlib>
#include <iostream>
#include <thread>

int main(int argc, char** argv) {
  const std::string key = argc > 1 ? argv[1] : "apps/counter";
  const int times = argc > 2 ? std::atoi(argv[2]) : 0;  // 0 counts forever
  try {
    holdfast_api::Cluster cluster("counter");
    for (int i = 0; times == 0 || i < times; ++i) {
      const auto before = cluster.number(key, "Count");
      holdfast_api::Transaction next;
      // The commit fails if another process has changed the count, so no increment is lost.
      before ? next.expect(key, "Count", *before) : next.expect_none(key, "Count");
      next.set(key, "Count", before.value_or(0) + 1);
      cluster.commit(std::move(next), "incremented the counter");
      std::cout << before.value_or(0) + 1 << std::endl;
      if (times == 0) std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
  } catch (const holdfast_api::Failure& failure) {
    std::cerr << failure.what() << (failure.hint.empty() ? "" : "; next: ") << failure.hint << "\n";
    return failure.code == HOLDFAST_CONFLICT ? 2 : 1;
  }
}
