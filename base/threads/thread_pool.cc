#include "base/threads/thread_pool.h"
#include <pthread.h>
#include <sched.h>
#include <atomic>
#include <future>
#include <list>
#include <map>
#include <mutex>
#include <utility>
#include "base/assert.h"
#include "base/threads/priority.h"

namespace holdfast {
namespace {

constexpr size_t stack_bytes = 1 << 20;  // the default of 8 MiB is too much for locked memory

bool make_real_time(pthread_t thread) {
  sched_param parameter{};
  parameter.sched_priority = sched_get_priority_min(SCHED_RR);
  errno = pthread_setschedparam(thread, SCHED_RR | SCHED_RESET_ON_FORK, &parameter);
  return errno == 0;
}

class KeyedExecutor final : public SerialExecutor {
 public:
  explicit KeyedExecutor(ThreadPool& pool) : pool_(pool) {}
  void post(std::function<void()> task) override { pool_.post(key_, std::move(task)); }

 private:
  static inline std::atomic<uint64_t> count = 0;
  ThreadPool& pool_;
  const std::string key_ = "#" + std::to_string(++count);
};

}  // namespace

struct ThreadPool::State : std::enable_shared_from_this<State> {
  struct Job {
    std::string key;
    std::function<void()> task;
  };
  std::string name;
  Options options;

  std::mutex mutex;  // guards the members below
  WaitingRoom wake;
  std::list<Job> ready;  // an empty deque takes 600 bytes, and each resource has a pool
  std::map<std::string, std::list<Job>> successors;  // has an entry while a job of the key is ready or runs
  size_t idle = 0;                                   // includes threads that are starting
  bool closing = false;

  bool add_thread() {
    return start_thread(name, options.urgent, [self = shared_from_this()] { self->serve(); });
  }

  void serve() {
    std::unique_lock lock(mutex);
    while (!ready.empty() || (!closing && idle <= options.threads)) {
      if (ready.empty()) {
        wake.wait(lock);
        continue;
      }
      Job job = std::move(ready.front());
      ready.pop_front();
      // The last idle thread creates its own replacement, so that post() never waits for that.
      const bool replace = options.grows && idle == 1;
      if (!replace) --idle;
      lock.unlock();
      if (replace && !add_thread()) {
        const std::lock_guard again(mutex);
        --idle;
      }
      std::exchange(job.task, nullptr)();
      lock.lock();
      ++idle;
      if (!job.key.empty()) release_successor(job.key);
    }
    --idle;
  }

  void release_successor(const std::string& key) {
    auto& jobs = successors.at(key);
    if (jobs.empty())
      successors.erase(key);
    else
      ready.splice(ready.end(), jobs, jobs.begin());
  }
};

ThreadPool::ThreadPool(const std::string& name, Options options) : state_(std::make_shared<State>()) {
  inherit_priority(state_->mutex);
  state_->name = name;
  state_->options = options;
  state_->idle = options.threads;
  for (size_t i = 0; i < options.threads; ++i) {
    const bool started = state_->add_thread();
    HOLDFAST_ASSERT(started);
  }
}

ThreadPool::~ThreadPool() {
  const std::lock_guard lock(state_->mutex);
  state_->closing = true;
  state_->wake.notify_all();
}

void ThreadPool::post(const std::string& key, std::function<void()> task) {
  std::unique_lock lock(state_->mutex);
  const bool is_ready = key.empty() || state_->successors.try_emplace(key).second;
  (is_ready ? state_->ready : state_->successors[key]).push_back({key, std::move(task)});
  if (is_ready) state_->wake.unlock_and_notify_one(lock);
}

std::unique_ptr<SerialExecutor> ThreadPool::make_executor() {
  return std::make_unique<KeyedExecutor>(*this);
}

void WorkerThread::drain(Duration timeout) {
  const auto reached = std::make_shared<std::promise<void>>();
  const auto future = reached->get_future();
  post([reached] { reached->set_value(); });
  future.wait_for(std::chrono::nanoseconds(timeout.ns));
}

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
  if (urgent) make_real_time(thread);  // the new thread might wait long for a CPU to do this itself
  pthread_setname_np(thread, name.substr(0, 15).c_str());
  pthread_detach(thread);
  return true;
}

bool make_real_time() {
  return make_real_time(pthread_self());
}

}  // namespace holdfast
