// The allocator of holdfast-sim. A history is some millions of small, short-lived objects on one thread: free
// lists by size, never given back, in huge pages. Left out under a sanitizer, which wants to see every
// object.
#include <sys/mman.h>

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <new>

#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)

namespace {

constexpr size_t step = 16, classes = 64;  // up to 1024 bytes
constexpr size_t slab_bits = 16;  // each holds objects of one size, so that an object needs no header
constexpr size_t slab_bytes = size_t{1} << slab_bits;
constexpr size_t region_bytes = size_t{16} << 30;  // of addresses, not of memory

struct Free {
  Free* next;
};
struct Class {
  Free* free = nullptr;
  char* fresh = nullptr;  // of its newest slab: never used yet, up to `end`
  char* end = nullptr;
};
Class lists[classes];
char* region = nullptr;
size_t slabs = 0;
uint8_t class_of[region_bytes >> slab_bits];

bool is_small(const void* object) {
  return static_cast<size_t>(static_cast<const char*>(object) - region) < region_bytes;
}

void* big(size_t size) {
  void* object = malloc(size);
  if (object == nullptr) throw std::bad_alloc();
  return object;
}

// The first use, and whenever a slab is full.
void* from_new_slab(size_t kind) {
  if (region == nullptr) {
    void* p = mmap(nullptr, region_bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE,
                   -1, 0);
    if (p == MAP_FAILED) throw std::bad_alloc();
    madvise(p, region_bytes, MADV_HUGEPAGE);  // without them it is only slower
    region = static_cast<char*>(p);
  }
  const size_t size = (kind + 1) * step;
  if (slabs == region_bytes >> slab_bits) return big(size);
  char* slab = region + (slabs << slab_bits);
  class_of[slabs++] = static_cast<uint8_t>(kind);
  lists[kind].fresh = slab + size;
  lists[kind].end = slab + slab_bytes / size * size;
  return slab;
}

void* allocate(size_t size) {
  const size_t kind = size == 0 ? 0 : (size - 1) / step;
  if (kind >= classes) return big(size);
  Class& list = lists[kind];
  if (Free* first = list.free) {
    list.free = first->next;
    __builtin_prefetch(list.free);
    return first;
  }
  if (list.fresh == list.end) return from_new_slab(kind);
  char* object = list.fresh;
  list.fresh += (kind + 1) * step;
  return object;
}

void release(void* object) {
  if (object == nullptr) return;
  if (!is_small(object)) return free(object);
  Class& list = lists[class_of[static_cast<size_t>(static_cast<char*>(object) - region) >> slab_bits]];
  auto* first = static_cast<Free*>(object);
  first->next = list.free;
  list.free = first;
}

}  // namespace

void* operator new(size_t size) {
  return allocate(size);
}
void* operator new[](size_t size) {
  return allocate(size);
}
void operator delete(void* object) noexcept {
  release(object);
}
void operator delete[](void* object) noexcept {
  release(object);
}
void operator delete(void* object, size_t) noexcept {
  release(object);
}
void operator delete[](void* object, size_t) noexcept {
  release(object);
}

#endif
