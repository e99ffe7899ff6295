// A real-time thread that waits for a mutex waits as long as the holder waits for a processor: on a busy
// machine a tenth of a second. With these the holder runs at the priority of whoever waits.
#pragma once

#include <pthread.h>
#include <semaphore.h>

#include <cstddef>
#include <mutex>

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
class WaitingRoom {
 public:
  WaitingRoom() { sem_init(&called_, 0, 0); }
  ~WaitingRoom() { sem_destroy(&called_); }
  WaitingRoom(const WaitingRoom&) = delete;
  WaitingRoom& operator=(const WaitingRoom&) = delete;

  void wait(std::unique_lock<std::mutex>& lock) {
    ++waiting_;
    lock.unlock();
    while (sem_wait(&called_) != 0) continue;  // a signal
    lock.lock();
  }
  void notify_one() {
    if (waiting_ == 0) return;
    --waiting_;
    sem_post(&called_);
  }
  void notify_all() {
    while (waiting_ > 0) notify_one();
  }

 private:
  sem_t called_{};
  size_t waiting_ = 0;
};

}  // namespace holdfast
