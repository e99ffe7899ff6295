// HOLDFAST_ASSERT catches programming errors, also in release builds. Never use it to validate data from a
// disk, the network or the kernel.
#pragma once

#include <cstdio>
#include <cstdlib>

#define HOLDFAST_ASSERT(condition)                                                                 \
  do {                                                                                             \
    if (!(condition)) {                                                                            \
      fprintf(stderr, "holdfast: assertion failed: %s (%s:%d)\n", #condition, __FILE__, __LINE__); \
      abort();                                                                                     \
    }                                                                                              \
  } while (0)
