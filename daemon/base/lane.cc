#include "base/lane.h"

#include <pthread.h>
#include <sched.h>

#include <cerrno>
#include <condition_variable>
#include <deque>
#include <mutex>

#include "base/assert.h"
#include "base/priority.h"

namespace holdfast {
namespace {

bool make_real_time(pthread_t thread) {
  sched_param parameter{};
  parameter.sched_priority = sched_get_priority_min(SCHED_RR);
  errno = pthread_setschedparam(thread, SCHED_RR | SCHED_RESET_ON_FORK, &parameter);
  return errno == 0;
}

}  // namespace

struct ThreadLane::State {
  std::mutex mutex;
  std::condition_variable wake;
  std::deque<std::function<void()>> queue;
  bool closing = false;
};

ThreadLane::ThreadLane(const std::string& name, bool urgent) : state_(std::make_shared<State>()) {
  inherit_priority(state_->mutex);
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
  pthread_attr_setstacksize(&attributes,
                            1 << 20);  // memory is locked: do not lock the default 8 MiB a thread
  auto* handed = new std::shared_ptr<State>(state_);
  pthread_t thread;
  int error = pthread_create(
      &thread, &attributes,
      [](void* p) -> void* {
        std::shared_ptr<State> state = *static_cast<std::shared_ptr<State>*>(p);
        delete static_cast<std::shared_ptr<State>*>(p);
        while (true) {
          std::unique_lock lock(state->mutex);
          state->wake.wait(lock, [&] { return state->closing || !state->queue.empty(); });
          if (state->queue.empty()) return nullptr;
          auto work = std::move(state->queue.front());
          state->queue.pop_front();
          lock.unlock();
          work();
        }
      },
      handed);
  HOLDFAST_ASSERT(error == 0);
  if (urgent) make_real_time(thread);  // it may wait long for the processor to do that itself
  pthread_setname_np(thread, name.substr(0, 15).c_str());
  pthread_attr_destroy(&attributes);
}

ThreadLane::~ThreadLane() {
  std::lock_guard lock(state_->mutex);
  state_->closing = true;
  state_->wake.notify_all();
}

void ThreadLane::post(std::function<void()> work) {
  std::lock_guard lock(state_->mutex);
  state_->queue.push_back(std::move(work));
  state_->wake.notify_all();
}

bool make_real_time() {
  return make_real_time(pthread_self());
}

}  // namespace holdfast
