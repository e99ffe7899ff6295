// How busy a node is, as its heartbeats say.
#pragma once

#include <compare>
#include <cstdint>

namespace holdfast::core {

// In percent of the whole node. Pressure is the kernel's stall information (PSI): the share of the last ten
// seconds in which something waited for processor, memory or storage; the highest of the three.
struct Load {
  uint32_t cpu_percent = 0;
  uint32_t memory_percent = 0;
  uint32_t pressure_percent = 0;

  // From here on more work would suffer. Memory counts what cannot be reclaimed.
  bool strained() const { return cpu_percent >= 90 || memory_percent >= 95 || pressure_percent >= 50; }
  auto operator<=>(const Load&) const = default;
};

}  // namespace holdfast::core
