// An object with its own thread and event loop.
#pragma once
#include <poll.h>
#include <array>
#include <chrono>
#include <functional>
#include <memory>
#include "base/threads/loop_queue.h"

namespace holdfast {

// `Worker` has `int descriptor()`, which may be -1, and `milliseconds work()`. The thread calls work() when
// the descriptor is readable, after tasks, and when the returned time has passed.
template <typename Worker>
class PollingWorker {
 public:
  PollingWorker(const char* name, std::function<std::unique_ptr<Worker>()> make) : thread_(name) {
    thread_.post([tasks = tasks_, slot = worker_, make = std::move(make)] {
      const auto worker = make();
      *slot = worker.get();
      for (tasks.run(); !tasks.closed(); tasks.run()) {
        const std::chrono::milliseconds pause = worker->work();
        std::array<pollfd, 2> fds{{{tasks.fd(), POLLIN, 0}, {worker->descriptor(), POLLIN, 0}}};
        poll(fds.data(), fds.size(), static_cast<int>(pause.count()));
      }
    });
  }
  // Drops the queued tasks. Abandons a thread that hangs.
  ~PollingWorker() {
    tasks_.close();
    thread_.drain(Duration::seconds(2));
  }
  void push(std::function<void(Worker&)> task) {
    tasks_.post([slot = worker_, task = std::move(task)] { task(**slot); });
  }

 private:
  const std::shared_ptr<Worker*> worker_ = std::make_shared<Worker*>();
  LoopQueue tasks_;
  WorkerThread thread_;
};

}  // namespace holdfast
