// The load that a node reports in its heartbeats.
#pragma once

#include <compare>
#include <cstdint>

namespace holdfast::core {

// Percentages of the whole node. Pressure is the highest of the kernel's ten-second stall averages (PSI) for
// CPU, memory and I/O.
struct Load {
  uint32_t cpu_percent = 0;
  uint32_t memory_percent = 0;
  uint32_t pressure_percent = 0;

  // True if the node is too busy for more work. Only unreclaimable memory counts.
  bool strained() const { return cpu_percent >= 90 || memory_percent >= 95 || pressure_percent >= 50; }
  auto operator<=>(const Load&) const = default;
};

}  // namespace holdfast::core
