#include "base/threads/thread_pool.h"

#include <deque>
#include <list>
#include <mutex>
#include <utility>

#include "base/assert.h"
#include "base/threads/priority.h"

namespace holdfast {
namespace {

class PooledLane final : public Lane {
 public:
  explicit PooledLane(ThreadPool& pool) : pool_(pool) { inherit_priority(line_->mutex); }

  void post(std::function<void()> work) override {
    std::unique_lock lock(line_->mutex);
    line_->waiting.push_back(std::move(work));
    if (std::exchange(line_->served, true)) return;
    lock.unlock();
    pool_.post([line = line_] {
      while (const auto next = line->take()) next();
    });
  }

 private:
  struct Line {
    std::mutex mutex;
    std::list<std::function<void()>> waiting;
    bool served = false;

    std::function<void()> take() {
      const std::lock_guard lock(mutex);
      served = !waiting.empty();
      if (!served) return {};
      auto work = std::move(waiting.front());
      waiting.pop_front();
      return work;
    }
  };
  ThreadPool& pool_;
  const std::shared_ptr<Line> line_ = std::make_shared<Line>();
};

}  // namespace

struct ThreadPool::State : std::enable_shared_from_this<State> {
  std::string name;
  bool urgent = false;
  size_t spare = 0;

  std::mutex mutex;  // guards what follows
  WaitingRoom wake;
  std::deque<std::function<void()>> queue;
  size_t free = 0;  // threads without work, those that are being made among them
  bool closing = false;

  bool add_thread() {
    return start_thread(name, urgent, [self = shared_from_this()] { self->serve(); });
  }

  // The last free thread makes the next one: who posts never waits for that.
  void serve() {
    std::unique_lock lock(mutex);
    while (!queue.empty() || (!closing && free <= spare)) {
      if (queue.empty()) {
        wake.wait(lock);
        continue;
      }
      auto work = std::move(queue.front());
      queue.pop_front();
      const bool last = free == 1;
      if (!last) --free;
      lock.unlock();
      if (last && !add_thread()) {
        const std::lock_guard again(mutex);
        --free;
      }
      std::exchange(work, nullptr)();
      lock.lock();
      ++free;
    }
    --free;
  }
};

ThreadPool::ThreadPool(const std::string& name, bool urgent, size_t spare)
    : state_(std::make_shared<State>()) {
  inherit_priority(state_->mutex);
  state_->name = name;
  state_->urgent = urgent;
  state_->spare = state_->free = spare;
  for (size_t i = 0; i < spare; ++i) {
    const bool started = state_->add_thread();
    HOLDFAST_ASSERT(started);
  }
}

ThreadPool::~ThreadPool() {
  const std::lock_guard lock(state_->mutex);
  state_->closing = true;
  state_->wake.notify_all();
}

void ThreadPool::post(std::function<void()> work) {
  const std::lock_guard lock(state_->mutex);
  state_->queue.push_back(std::move(work));
  state_->wake.notify_one();
}

std::unique_ptr<Lane> ThreadPool::make_lane() {
  return std::make_unique<PooledLane>(*this);
}

}  // namespace holdfast
