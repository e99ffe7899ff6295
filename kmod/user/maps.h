// Maps of the device mapper, whatever they are made of: dm-multipath's, write gates, partitions. Every call
// is made in a helper process, since device mapper may wait for a disk that hangs.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast::gates {

// A part of `disk`, in sectors of 512 bytes, as a device of its own; returns "/dev/dm-4".
Result<std::string> make_part(const std::string& name, const std::string& disk, uint64_t start,
                              uint64_t sectors, Duration limit);
// The same one with more sectors, while it is in use.
Status grow_part(const std::string& name, const std::string& disk, uint64_t start, uint64_t sectors,
                 Duration limit);
// busy: somebody uses it. One that is not there is no error.
Status remove_map(const std::string& name, Duration limit);
// It goes when nobody has it open any more.
Status remove_map_later(const std::string& name, Duration limit);
Status send_message(const std::string& map, const std::string& text, Duration limit);
// Whether the parameters of the first target of the map contain `text`.
Result<bool> table_contains(const std::string& map, const char* text, Duration limit);
// Names of all maps that begin like this. `sys` is /sys, or a copy in tests.
std::vector<std::string> maps_below(const std::string& start, const std::string& sys = "/sys");

}  // namespace holdfast::gates
