// An identity that every node derives alike, for what clients have to recognize after a failover.
#pragma once

#include <cstdio>
#include <string>

#include "base/crc32c.h"
#include "base/strings.h"

namespace holdfast {

// 32 hexadecimal digits, the same ones for the same text. They hold 32 bits of difference: enough to tell
// apart what one administrator names, and no protection from anybody.
inline std::string stable_id(const std::string& text) {
  std::string out;
  for (const char* part : {"a", "b", "c", "d"}) {
    const std::string whole = part + text;
    out += fmt::format("{:08x}", crc32c(whole.data(), whole.size()));
  }
  return out;
}

}  // namespace holdfast
