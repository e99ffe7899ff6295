#include "base/threads/lane.h"

#include <pthread.h>
#include <sched.h>

#include <cerrno>
#include <condition_variable>
#include <list>
#include <mutex>

#include "base/assert.h"
#include "base/threads/priority.h"

namespace holdfast {
namespace {

constexpr size_t stack_bytes = 1 << 20;  // memory is locked: not the default 8 MiB a thread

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
  std::list<std::function<void()>> queue;  // an empty deque takes 600 bytes, and there are many lanes
  bool closing = false;
};

bool start_thread(const std::string& name, bool urgent, std::function<void()> work) {
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setstacksize(&attributes, stack_bytes);
  auto handed = std::make_unique<std::function<void()>>(std::move(work));
  const auto run = [](void* taken) -> void* {
    const std::unique_ptr<std::function<void()>> own(static_cast<std::function<void()>*>(taken));
    (*own)();
    return nullptr;
  };
  pthread_t thread;
  const int error = pthread_create(&thread, &attributes, run, handed.get());
  pthread_attr_destroy(&attributes);
  if (error != 0) return false;
  (void)handed.release();
  if (urgent) make_real_time(thread);  // it may wait long for the processor to do that itself
  pthread_setname_np(thread, name.substr(0, 15).c_str());
  pthread_detach(thread);
  return true;
}

ThreadLane::ThreadLane(const std::string& name, bool urgent) : state_(std::make_shared<State>()) {
  inherit_priority(state_->mutex);
  const bool started = start_thread(name, urgent, [state = state_] {
    while (true) {
      std::unique_lock lock(state->mutex);
      state->wake.wait(lock, [&] { return state->closing || !state->queue.empty(); });
      if (state->queue.empty()) return;
      auto work = std::move(state->queue.front());
      state->queue.pop_front();
      lock.unlock();
      work();
    }
  });
  HOLDFAST_ASSERT(started);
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
