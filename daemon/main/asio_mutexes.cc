// Makes Asio's mutexes inherit priority. A thread that posts to the event loop wakes the loop while it holds
// Asio's mutex, and the loop preempts it at once. Asio has no setting for its mutexes, so the program is
// linked with --wrap=pthread_mutex_init.
#include "base/threads/priority.h"

// NOLINTBEGIN(bugprone-reserved-identifier, readability-identifier-naming): the linker's names
extern "C" int __real_pthread_mutex_init(pthread_mutex_t* mutex, const pthread_mutexattr_t* attributes);
extern "C" int __wrap_pthread_mutex_init(pthread_mutex_t* mutex, const pthread_mutexattr_t* attributes) {
  if (attributes == nullptr && __real_pthread_mutex_init(mutex, holdfast::priority_inheritance()) == 0)
    return 0;
  return __real_pthread_mutex_init(mutex, attributes);
}
// NOLINTEND(bugprone-reserved-identifier, readability-identifier-naming)
