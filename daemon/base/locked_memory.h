// For processes that must not be paged out.
#pragma once

#include <malloc.h>
#include <sys/mman.h>

namespace holdfast {

// Locks each page from when it is first used. False: errno says why not.
inline bool lock_memory() {
  // A heap cannot give locked pages back, so what is large gets a mapping of its own. Left to itself glibc
  // raises this limit to the size of each such block that is freed.
  mallopt(M_MMAP_THRESHOLD, 128 << 10);
  mallopt(M_TRIM_THRESHOLD, 1 << 20);
  return mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT) == 0;
}

}  // namespace holdfast
