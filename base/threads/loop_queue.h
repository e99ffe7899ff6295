// Passes tasks from any thread to an event loop.
#pragma once
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include "base/threads/thread_pool.h"

namespace holdfast {

// Copies share one queue. A thread that hung for long can post to its copy after the loop is gone.
class LoopQueue {
 public:
  using Task = std::function<void()>;
  // For a loop that polls fd() and calls run().
  LoopQueue();
  // For a loop with a scheduler of its own. `schedule` must not run the task within the call.
  explicit LoopQueue(std::function<void(Task)> schedule);
  // For Asio. This is a template so that the header does not need Asio.
  template <typename Loop, typename = typename Loop::executor_type>
  explicit LoopQueue(Loop& loop)
      : LoopQueue([&loop](Task task) { loop.get_executor().post(std::move(task), std::allocator<void>()); }) {
  }

  // Thread-safe, and never blocks.
  void post(Task task) const;
  // No task starts after this call.
  void close();
  bool closed() const;

  int fd() const;  // readable while tasks are queued
  // Runs queued tasks until the deadline, but at least one.
  void run(Instant deadline = Instant::infinite()) const;

 private:
  struct State;
  std::shared_ptr<State> state_;
};

// Runs blocking work on a thread, and passes the results to an event loop.
class Background {
 public:
  template <typename Loop>
  Background(const std::string& name, Loop& loop) : results_(loop), thread_(name) {}
  ~Background() { results_.close(); }

  // `work` must own everything that it uses. `done` is not called after this object is destroyed.
  template <typename Work, typename Done>
  void run(Work work, Done done) {
    thread_.post([results = results_, work = std::move(work), done = std::move(done)]() mutable {
      results.post([done = std::move(done), result = work()]() mutable { done(std::move(result)); });
    });
  }
  void run(std::function<void()> work) { thread_.post(std::move(work)); }

 private:
  LoopQueue results_;
  WorkerThread thread_;
};

}  // namespace holdfast
