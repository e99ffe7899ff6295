#include "service/host/own_heap.h"

#include <malloc.h>
#include <semaphore.h>
#include <unistd.h>

#include <atomic>
#include <cstdlib>
#include <functional>
#include <new>
#include <utility>

#include "base/threads/thread_pool.h"
#include "base/time/clock.h"

// Sanitizers have a heap and an operator delete of their own.
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
void holdfast::keep_to_own_heap() {}
void holdfast::keep_large_blocks() {}
#else

extern "C" char end;  // the end of the data segment; see end(3)

namespace holdfast {
namespace {

constexpr int heaps_max = 64;  // above the thread count; glibc's default depends on the CPU count
constexpr Duration collect_for = Duration::milliseconds(10);
// Each disk heartbeat releases a little memory. Keeping it for a while is cheaper than waking a thread.
constexpr size_t worth_freeing_bytes = 64 << 10;

// Overwrites the released object. Every block from malloc() is large enough.
struct Freed {
  Freed* next;
};
std::atomic<Freed*> left = nullptr;
std::atomic<size_t> left_bytes = 0;
sem_t something_left;
std::atomic<bool> apart = false;
thread_local bool is_main = false;

// glibc has the main thread's heap between the data and the program break.
bool is_of_main_heap(const void* object) {
  const std::less<const void*> before;
  return before(&end, object) && before(object, sbrk(0));
}

void release(void* object) {
  if (!apart || object == nullptr || is_main == is_of_main_heap(object)) return free(object);
  const size_t bytes = malloc_usable_size(object);  // takes no lock
  Freed* next = left.load();
  while (!left.compare_exchange_weak(next, new (object) Freed{next})) continue;
  const size_t before = left_bytes.fetch_add(bytes);
  if (before < worth_freeing_bytes && before + bytes >= worth_freeing_bytes) sem_post(&something_left);
}

[[noreturn]] void free_what_is_left() {
  while (true) {
    sem_wait(&something_left);
    sleep_for(collect_for);
    left_bytes = 0;
    for (Freed* one = left.exchange(nullptr); one != nullptr;) free(std::exchange(one, one->next));
  }
}

}  // namespace

void keep_to_own_heap() {
  mallopt(M_ARENA_MAX, heaps_max);
  sem_init(&something_left, 0, 0);
  WorkerThread("free", true).post(free_what_is_left);
  is_main = true;
  apart = true;
}

void keep_large_blocks() {
  static bool kept = false;
  if (std::exchange(kept, true)) return;
  mallopt(M_MMAP_THRESHOLD, 16 << 20);
  mallopt(M_TRIM_THRESHOLD, 32 << 20);
}

}  // namespace holdfast

// NOLINTBEGIN(misc-new-delete-overloads): the library's operator new is malloc()
void operator delete(void* object) noexcept {
  holdfast::release(object);
}
void operator delete(void* object, size_t) noexcept {
  holdfast::release(object);
}
// NOLINTEND(misc-new-delete-overloads)

#endif
