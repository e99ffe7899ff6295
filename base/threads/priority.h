// Priority inheritance. Without it, a real-time thread can wait 100 ms for a mutex whose holder has no
// processor.
#pragma once

#include <pthread.h>
#include <semaphore.h>

#include <mutex>
#include <vector>

namespace holdfast {

inline const pthread_mutexattr_t* priority_inheritance() {
  static const pthread_mutexattr_t attributes = [] {
    pthread_mutexattr_t made;
    pthread_mutexattr_init(&made);
    pthread_mutexattr_setprotocol(&made, PTHREAD_PRIO_INHERIT);
    return made;
  }();
  return &attributes;
}

// Call this before the first use of the mutex. It has no effect if the kernel lacks support.
inline void inherit_priority(std::mutex& mutex) {
  pthread_mutex_init(mutex.native_handle(), priority_inheritance());
}

// A condition variable whose notifier never blocks. With glibc's, the notifier may wait until a previously
// notified thread has run. Make all calls with the lock held. Waiters wake last-in, first-out, so light work
// stays on one thread and the other heaps stay small.
class WaitingRoom {
 public:
  void wait(std::unique_lock<std::mutex>& lock) {
    sem_t called;
    sem_init(&called, 0, 0);
    waiting_.push_back(&called);
    lock.unlock();
    while (sem_wait(&called) != 0) continue;  // interrupted by a signal
    lock.lock();
    sem_destroy(&called);
  }
  void notify_one() {
    if (waiting_.empty()) return;
    sem_post(waiting_.back());
    waiting_.pop_back();
  }
  // Releases the lock first, so that the woken thread does not block on it again.
  void unlock_and_notify_one(std::unique_lock<std::mutex>& lock) {
    sem_t* called = waiting_.empty() ? nullptr : waiting_.back();
    if (called != nullptr) waiting_.pop_back();
    lock.unlock();
    if (called != nullptr) sem_post(called);
  }
  void notify_all() {
    while (!waiting_.empty()) notify_one();
  }

 private:
  std::vector<sem_t*> waiting_;
};

}  // namespace holdfast
