// A real-time thread that waits for a mutex waits as long as the holder waits for a processor: on a busy
// machine a tenth of a second. With these the holder runs at the priority of whoever waits.
#pragma once

#include <pthread.h>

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

}  // namespace holdfast
