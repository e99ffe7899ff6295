#include "base/threads/periodic_task.h"

#include <algorithm>
#include <mutex>
#include <set>

#include "base/assert.h"
#include "base/threads/priority.h"
#include "base/threads/steady_condition.h"
#include "base/threads/thread_pool.h"
#include "base/time/clock.h"

namespace holdfast {

class PeriodicTask::Schedule {
 public:
  static Schedule& shared() {
    static auto* one = new Schedule;  // its threads end with the process
    return *one;
  }

  void wake(PeriodicTask* task, Instant at) {
    const std::lock_guard lock(mutex_);
    plan(task, at);
  }

  void stop(PeriodicTask* task) {
    std::unique_lock lock(mutex_);
    task->stopped_ = true;
    waiting_.erase({task->due_, task});
    stepped_.wait(lock, [&] { return !task->runs_; });
  }

 private:
  static constexpr size_t spare_threads = 4;
  // Delay between starting due steps. Without it, hundreds of steps would each get a thread.
  static constexpr Duration head_start = Duration::milliseconds(1);

  Schedule() {
    inherit_priority(mutex_);
    const bool started = start_thread("schedule", false, [this] { keep_time(); });
    HOLDFAST_ASSERT(started);
  }

  void plan(PeriodicTask* task, Instant at) {
    if (task->stopped_) return;
    waiting_.erase({task->due_, task});
    task->due_ = std::min(task->due_, at);
    if (task->runs_ || task->due_ >= Instant::infinite()) return;
    if (task->due_ <= uptime_now()) return begin(take(task));
    const auto place = waiting_.emplace(task->due_, task).first;
    if (place == waiting_.begin()) earlier_.notify_one();
  }

  static PeriodicTask* take(PeriodicTask* task) {
    task->due_ = Instant::infinite();
    task->runs_ = true;
    return task;
  }

  // Returns null if no task is due.
  PeriodicTask* take_due() {
    const Instant now = uptime_now();
    if (waiting_.empty() || waiting_.begin()->first > now) return nullptr;
    taken_at_ = now;
    return take(waiting_.extract(waiting_.begin()).value().second);
  }

  // A thread continues with the next due task, because waking another thread costs more than most steps.
  void begin(PeriodicTask* first) {
    pool_.post([this, first] {
      for (PeriodicTask* task = first; task != nullptr;) {
        const Instant next = task->step_();
        const std::lock_guard lock(mutex_);
        task->runs_ = false;
        plan(task, next);
        stepped_.notify_all();
        task = take_due();
      }
    });
  }

  [[noreturn]] void keep_time() {
    std::unique_lock lock(mutex_);
    while (true) {
      earlier_.wait(lock, [this] { return !waiting_.empty(); });
      const Duration left = std::max(waiting_.begin()->first, taken_at_ + head_start) - uptime_now();
      if (left.ns > 0)
        earlier_.wait_for(lock, left);
      else
        begin(take_due());
    }
  }

  ThreadPool pool_{"periodic", {.threads = spare_threads, .grows = true}};
  std::mutex mutex_;
  SteadyCondition earlier_, stepped_;
  std::set<std::pair<Instant, PeriodicTask*>> waiting_;
  Instant taken_at_;  // when a task was last taken from `waiting_`
};

void PeriodicTask::wake(Instant at) {
  Schedule::shared().wake(this, at);
}

void PeriodicTask::stop() {
  Schedule::shared().stop(this);
}

}  // namespace holdfast
