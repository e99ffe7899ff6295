// The mirror gate: a device-mapper device over an MD mirror, whose target is "holdfast-mirror". See
// docs/internals/formats/kernel-module.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast::gates {

// The failed requests of a write gate.
struct Errors {
  uint64_t reads = 0, writes = 0, flushes = 0;

  uint64_t total() const { return reads + writes + flushes; }
  Errors operator-(const Errors& earlier) const {
    return {reads - earlier.reads, writes - earlier.writes, flushes - earlier.flushes};
  }
};

// The accepted total of errors for each watched write gate, such as "/dev/dm-3".
using Watch = std::map<std::string, uint64_t>;

// Returns nothing if the device is not a write gate, or if the module has no mirror gate. Does not block.
std::optional<Errors> errors_of(const std::string& device);

// In these functions, `array` is a kernel name such as "md127".
// Returns the device of the new gate. The gate holds all completions until it gets a watch.
Result<std::string> make_mirror_gate(const std::string& array, Duration hold_timeout, Duration timeout);
// Returns the device of the gate over the array, or an empty string.
std::string find_mirror_gate(const std::string& array);
Status set_watch(const std::string& array, const Watch& watch);
// True if the gate fails all requests, or is gone. Does not block.
bool is_mirror_gate_closed(const std::string& array);
// Follows an enlarged array. Returns true if the gate has grown, and then needs its watch again.
Result<bool> grow_mirror_gate(const std::string& array, Duration hold_timeout, Duration timeout);
// Fails the held requests and all later requests.
Status close_mirror_gate(const std::string& array);
// Fails with `busy` if the gate is in use. A missing gate is no error.
Status remove_mirror_gate(const std::string& array, Duration timeout);

}  // namespace holdfast::gates
