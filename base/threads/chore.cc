#include "base/threads/chore.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <set>

#include "base/assert.h"
#include "base/threads/priority.h"
#include "base/threads/thread_pool.h"
#include "base/time/clock.h"

namespace holdfast {

class Chore::Schedule {
 public:
  static Schedule& shared() {
    static auto* one = new Schedule;  // its threads end with the process
    return *one;
  }

  void wake(Chore* chore, Instant at) {
    const std::lock_guard lock(mutex_);
    plan(chore, at);
  }

  void stop(Chore* chore) {
    std::unique_lock lock(mutex_);
    chore->stopped_ = true;
    waiting_.erase({chore->due_, chore});
    stepped_.wait(lock, [&] { return !chore->runs_; });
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

  void plan(Chore* chore, Instant at) {
    if (chore->stopped_) return;
    waiting_.erase({chore->due_, chore});
    chore->due_ = std::min(chore->due_, at);
    if (chore->runs_ || chore->due_ >= Instant::infinite()) return;
    if (chore->due_ <= boottime_now()) return begin(take(chore));
    const auto place = waiting_.emplace(chore->due_, chore).first;
    if (place == waiting_.begin()) earlier_.notify_one();
  }

  static Chore* take(Chore* chore) {
    chore->due_ = Instant::infinite();
    chore->runs_ = true;
    return chore;
  }

  // Null: none is due.
  Chore* take_due() {
    const Instant now = boottime_now();
    if (waiting_.empty() || waiting_.begin()->first > now) return nullptr;
    taken_at_ = now;
    return take(waiting_.extract(waiting_.begin()).value().second);
  }

  // A thread continues with the next due task, because waking another thread costs more than most steps.
  void begin(Chore* first) {
    pool_.post([this, first] {
      for (Chore* chore = first; chore != nullptr;) {
        const Instant next = chore->step_();
        const std::lock_guard lock(mutex_);
        chore->runs_ = false;
        plan(chore, next);
        stepped_.notify_all();
        chore = take_due();
      }
    });
  }

  [[noreturn]] void keep_time() {
    std::unique_lock lock(mutex_);
    while (true) {
      earlier_.wait(lock, [this] { return !waiting_.empty(); });
      const Duration left = std::max(waiting_.begin()->first, taken_at_ + head_start) - boottime_now();
      if (left.ns > 0)
        earlier_.wait_for(lock, std::chrono::nanoseconds(left.ns));
      else
        begin(take_due());
    }
  }

  ThreadPool pool_{"periodic", {.threads = spare_threads, .grows = true}};
  std::mutex mutex_;
  std::condition_variable earlier_, stepped_;
  std::set<std::pair<Instant, Chore*>> waiting_;
  Instant taken_at_;  // the last one of those
};

void Chore::wake(Instant at) {
  Schedule::shared().wake(this, at);
}

void Chore::stop() {
  Schedule::shared().stop(this);
}

}  // namespace holdfast
