#include "monitor/runtime/threads.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <deque>
#include <mutex>

#include "base/assert.h"
#include "base/threads/priority.h"

namespace holdfast::monitor {

struct EventInbox::State {
  std::mutex mutex;
  std::deque<std::function<void()>> queue;
};

EventInbox::EventInbox() : state_(std::make_unique<State>()), fd_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  inherit_priority(state_->mutex);  // a lane that waits for a processor must not keep the main loop waiting
  HOLDFAST_ASSERT(fd_ >= 0);
}
EventInbox::~EventInbox() {
  close(fd_);
}

void EventInbox::post(std::function<void()> work) {
  {
    std::lock_guard lock(state_->mutex);
    state_->queue.push_back(std::move(work));
  }
  eventfd_write(fd_, 1);
}

void EventInbox::run(Instant until) {
  eventfd_t count;
  eventfd_read(fd_, &count);
  do {
    std::function<void()> work;
    {
      std::lock_guard lock(state_->mutex);
      if (state_->queue.empty()) return;
      work = std::move(state_->queue.front());
      state_->queue.pop_front();
    }
    work();
  } while (boottime_now() < until);
  eventfd_write(fd_, 1);
}

}  // namespace holdfast::monitor
