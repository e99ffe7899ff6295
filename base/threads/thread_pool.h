// Threads for work that may block.
#pragma once
#include <functional>
#include <memory>
#include <string>
#include "base/time/time.h"

namespace holdfast {

// Runs the posted tasks in order, one at a time, and never within post().
class SerialExecutor {
 public:
  virtual ~SerialExecutor() = default;
  virtual void post(std::function<void()> task) = 0;
};

// All methods are thread-safe. The destructor does not wait, and queued tasks still run afterwards. A task
// can hang in the kernel for ever, so it must own everything that it uses.
class ThreadPool {
 public:
  struct Options {
    size_t threads = 1;   // these always exist
    bool grows = false;   // adds threads while all are busy, so that a blocked task delays no other
    bool urgent = false;  // see make_real_time()
  };
  ThreadPool(const std::string& name, Options options);
  ~ThreadPool();
  ThreadPool(const ThreadPool&) = delete;
  ThreadPool& operator=(const ThreadPool&) = delete;

  void post(std::function<void()> task) { post({}, std::move(task)); }
  // Tasks with the same non-empty key run in order, one at a time. Different keys take turns.
  void post(const std::string& key, std::function<void()> task);
  // Returns an executor that occupies a thread only while it has tasks. The pool must outlive its last
  // post().
  std::unique_ptr<SerialExecutor> make_executor();

 private:
  struct State;
  std::shared_ptr<State> state_;
};

// A pool with one thread.
class WorkerThread final : public SerialExecutor {
 public:
  explicit WorkerThread(const std::string& name, bool urgent = false) : pool_(name, {.urgent = urgent}) {}
  void post(std::function<void()> task) override { pool_.post(std::move(task)); }
  // Waits until the tasks posted so far have finished and are destroyed, or until the timeout.
  void drain(Duration timeout);

 private:
  ThreadPool pool_;
};

// Starts a detached thread with a small stack. Returns false if the system cannot create a thread.
bool start_thread(const std::string& name, bool urgent, std::function<void()> work);
// Gives the calling thread, but not its children, the lowest real-time priority. Returns false if not
// permitted.
bool make_real_time();

}  // namespace holdfast
