// A setting of malloc for a program with many idle threads. glibc reads it only from the environment.
#pragma once

#include <cstdlib>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast {

// By default, each thread caches freed blocks of up to 1 KiB, which no other thread can use.
inline constexpr std::string_view small_thread_caches = "glibc.malloc.tcache_max=128";

// Returns the variables to add when starting the program. The administrator's own tunables have priority.
inline std::vector<std::string> small_thread_cache_variables() {
  if (getenv("GLIBC_TUNABLES") != nullptr) return {};
  return {"GLIBC_TUNABLES=" + std::string(small_thread_caches)};
}

// Keeps the program's children from inheriting the setting. Call it before the first thread starts.
inline void unset_small_thread_cache_variables() {
  if (const char* tunables = getenv("GLIBC_TUNABLES"); tunables != nullptr && tunables == small_thread_caches)
    unsetenv("GLIBC_TUNABLES");
}

}  // namespace holdfast
