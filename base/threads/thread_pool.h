// ThreadPool: for work that is rare, and may block. Nothing waits for anything else: threads are made as they
// are needed, and given back.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/threads/lane.h"

namespace holdfast {

class ThreadPool {
 public:
  // `spare` threads are always there: so much may block at once on a machine that cannot make another.
  // `urgent`: as for ThreadLane.
  ThreadPool(const std::string& name, bool urgent, size_t spare);
  // What was posted is still done. Work that hangs is left to itself: it has to own all that it uses.
  ~ThreadPool();
  ThreadPool(const ThreadPool&) = delete;
  ThreadPool& operator=(const ThreadPool&) = delete;

  void post(std::function<void()> work);
  // One that has a thread only while it has work. It must not be used when the pool is gone.
  std::unique_ptr<Lane> make_lane();

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace holdfast
