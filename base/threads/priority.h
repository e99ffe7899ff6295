// A real-time thread that waits for a mutex waits as long as the holder waits for a processor: on a busy
// machine a tenth of a second. With these the holder runs at the priority of whoever waits.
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

// Before its first use. Where the kernel cannot, it stays as it is.
inline void inherit_priority(std::mutex& mutex) {
  pthread_mutex_init(mutex.native_handle(), priority_inheritance());
}

// A condition variable for several threads that wait for the same thing. Whoever notifies one of glibc may
// wait until a thread that was notified before has had a processor. All calls are made with the lock held.
// Who came last is called first: light work stays with one thread, and the heaps of the others stay small.
class WaitingRoom {
 public:
  void wait(std::unique_lock<std::mutex>& lock) {
    sem_t called;
    sem_init(&called, 0, 0);
    waiting_.push_back(&called);
    lock.unlock();
    while (sem_wait(&called) != 0) continue;  // a signal
    lock.lock();
    sem_destroy(&called);
  }
  void notify_one() {
    if (waiting_.empty()) return;
    sem_post(waiting_.back());
    waiting_.pop_back();
  }
  void notify_all() {
    while (!waiting_.empty()) notify_one();
  }

 private:
  std::vector<sem_t*> waiting_;
};

}  // namespace holdfast
