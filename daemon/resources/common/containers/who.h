// What the kernel says of a process beyond base/process/process.h: its program, what it was called with,
// where it belongs.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <vector>

namespace holdfast::units {

// How it stands in a note for the sweep: a pid alone is no identity.
std::string key_of(pid_t pid, uint64_t start_ticks);
std::vector<std::string> command_line(pid_t pid);
std::string program_of(pid_t pid);
// The directory of its control group; empty when it cannot be told.
std::string group_of(pid_t pid);
// The scope or container that the group is part of. systemd makes one for a program, a container or a machine
// with all that they start, and for each login.
std::string enclosing(const std::string& group);
// Returns the environment entry of all processes of the unit's current run, or "" before its start.
std::string invocation_of(const std::string& name);
// Returns the unit of a control group. systemd adds "_" to a name that could clash with a file of the kernel.
std::string unit_of(const std::string& group);

}  // namespace holdfast::units
