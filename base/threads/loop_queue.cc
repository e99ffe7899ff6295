#include "base/threads/loop_queue.h"
#include <sys/eventfd.h>
#include <atomic>
#include <list>
#include <mutex>
#include "base/assert.h"
#include "base/io/local_socket.h"
#include "base/threads/priority.h"
#include "base/time/clock.h"

namespace holdfast {

struct LoopQueue::State {
  std::function<void(Task)> schedule;
  Descriptor ready;
  std::atomic<bool> closed = false;
  std::mutex mutex;  // guards the queue, and the calls of `schedule`
  std::list<Task> queue;
};

LoopQueue::LoopQueue(std::function<void(Task)> schedule) : state_(std::make_shared<State>()) {
  inherit_priority(state_->mutex);
  state_->schedule = std::move(schedule);
}

LoopQueue::LoopQueue() : LoopQueue(nullptr) {
  state_->ready = Descriptor(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
  HOLDFAST_ASSERT(fd() >= 0);
}

void LoopQueue::post(Task task) const {
  std::unique_lock lock(state_->mutex);
  if (closed()) return;
  if (state_->schedule)
    return state_->schedule([state = state_, task = std::move(task)] {
      if (!state->closed) task();
    });
  state_->queue.push_back(std::move(task));
  lock.unlock();
  eventfd_write(fd(), 1);
}

void LoopQueue::close() {
  const std::lock_guard lock(state_->mutex);
  state_->closed = true;
  if (fd() >= 0) eventfd_write(fd(), 1);
}

bool LoopQueue::closed() const {
  return state_->closed;
}

int LoopQueue::fd() const {
  return state_->ready.get();
}

void LoopQueue::run(Instant deadline) const {
  eventfd_t count = 0;
  eventfd_read(fd(), &count);
  do {
    std::unique_lock lock(state_->mutex);
    if (state_->queue.empty() || closed()) return;
    const Task task = std::move(state_->queue.front());
    state_->queue.pop_front();
    lock.unlock();
    task();
  } while (uptime_now() < deadline);
  eventfd_write(fd(), 1);
}

}  // namespace holdfast
