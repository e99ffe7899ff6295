// Derives the same id on every node, for objects that clients must recognize after a failover.
#pragma once

#include <cstdio>
#include <string>

#include "base/crc32c.h"
#include "base/strings.h"

namespace holdfast {

// Returns 32 hexadecimal digits that depend only on `text`. They contain just 32 bits of entropy, which is
// enough for the names in one cluster, but not for security.
inline std::string stable_id(const std::string& text) {
  std::string out;
  for (const char* part : {"a", "b", "c", "d"}) {
    const std::string whole = part + text;
    out += fmt::format("{:08x}", crc32c(whole.data(), whole.size()));
  }
  return out;
}

}  // namespace holdfast
