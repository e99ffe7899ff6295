// A write gate over one disk: a device-mapper device whose target is "holdfast-gate" of the kernel module.
// Every call is made in a helper process, since device mapper may wait for a disk that hangs.
#pragma once

#include <cstdint>
#include <string>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast::gates {

struct Gate {
  std::string name;    // below /dev/mapper
  std::string device;  // "/dev/dm-3"
};

// `token`: of the grant that it follows. `disk`: a whole disk. already_exists: there is a device of that
// name. conflict: the grant has ended.
Result<Gate> make_gate(const std::string& name, const std::string& disk, uint64_t token, uint64_t generation,
                       Duration limit);
// As large as `disk` is now; nobody is interrupted. busy, timeout: writes are held at present.
Status grow_gate(const std::string& name, const std::string& disk, uint64_t token, uint64_t generation,
                 Duration limit);
// Waits until nothing that passed is under way; timeout.
Status drain_gate(const std::string& name, Duration limit);
// From now on every request fails, for good; gate and partitions go when nobody has them open any more.
Status close_gate(const std::string& name, Duration limit);
// Closes the gate, waits for each request that has passed it, and releases its disk. After success, programs
// that still have the gate open cannot reach the disk.
Status disconnect_gate(const std::string& name, Duration limit);
// With its partitions. busy: somebody uses it. A gate that is not there is no error.
Status remove_gate(const std::string& name, Duration limit);

// The partitions alone: now, or when nobody has them open any more.
Status remove_parts(const std::string& name, Duration limit);
void remove_parts_later(const std::string& name, Duration limit);

// What may be part of a name; anything else becomes '_'.
std::string gate_name(const std::string& disk_identity, uint64_t generation, uint64_t token);
// Of a partition on it; 0: how the names of all of them begin.
std::string part_name(const std::string& gate, int number);
bool is_part_name(const std::string& name);
// A name that gate_name() or part_name() makes.
bool is_gate_name(const std::string& name);

}  // namespace holdfast::gates
