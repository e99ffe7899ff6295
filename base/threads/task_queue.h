// TaskQueue: work for a thread that waits for descriptors as well. Whoever gives the work never waits; at the
// end the thread gets a while to finish, and one that hangs in a system call is left behind.
#pragma once

#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>

#include "base/threads/priority.h"

namespace holdfast {

// `Worker` has `int descriptor()` (-1: none) and `milliseconds work()`, which is called when that is
// readable, after each task, and at the latest after the time that it returned. All of it runs on the thread.
template <typename Worker>
class TaskQueue {
 public:
  using Task = std::function<void(Worker&)>;

  TaskQueue(const char* name, std::function<std::unique_ptr<Worker>()> make)
      : state_(std::make_shared<State>()) {
    std::thread([state = state_, name, make = std::move(make)] {
      pthread_setname_np(pthread_self(), name);
      auto worker = make();
      while (state->run(*worker)) {
        const std::chrono::milliseconds pause = worker->work();
        pollfd descriptors[] = {{state->wake, POLLIN, 0}, {worker->descriptor(), POLLIN, 0}};
        poll(descriptors, worker->descriptor() >= 0 ? 2 : 1, static_cast<int>(pause.count()));
      }
      worker.reset();
      std::lock_guard lock(state->mutex);
      state->stopped = true;
      state->ended.notify_all();
    }).detach();
  }
  ~TaskQueue() {
    std::unique_lock lock(state_->mutex);
    state_->stopping = true;
    state_->signal();
    state_->ended.wait_for(lock, std::chrono::seconds(2), [&] { return state_->stopped; });
  }
  TaskQueue(const TaskQueue&) = delete;
  TaskQueue& operator=(const TaskQueue&) = delete;

  void push(Task task) {
    std::lock_guard lock(state_->mutex);
    state_->queue.push_back(std::move(task));
    state_->signal();
  }

 private:
  struct State {
    State() { inherit_priority(mutex); }
    std::mutex mutex;
    std::condition_variable ended;
    std::deque<Task> queue;
    int wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    bool stopping = false, stopped = false;

    ~State() { close(wake); }
    void signal() const {
      const uint64_t one = 1;
      if (write(wake, &one, sizeof one) < 0) return;  // it is readable already
    }
    // False: the end.
    bool run(Worker& worker) {
      uint64_t count = 0;
      if (read(wake, &count, sizeof count) < 0) count = 0;  // woken by the worker's descriptor, or the time
      for (;;) {
        Task task;
        {
          std::lock_guard lock(mutex);
          if (stopping) return false;
          if (queue.empty()) return true;
          task = std::move(queue.front());
          queue.pop_front();
        }
        task(worker);
      }
    }
  };
  std::shared_ptr<State> state_;
};

}  // namespace holdfast
