// Replacements for functions that glibc gained after 2.28. None of them allocates or takes a lock.
#pragma once

namespace holdfast {

// Closes every descriptor from `first` on, like close_range(2). Returns 0, or -1 with errno.
int close_descriptors_from(int first, unsigned flags = 0);
// Returns true if the kernel resolves the absolute `path` from its cache, without leaving the root file
// system. Never waits for a disk or a server. Always false before Linux 5.12.
bool is_cached_on_root_file_system(const char* path);
// Returns a name such as "TERM", or nullptr for an unknown or real-time signal.
const char* signal_abbreviation(int number);
// Returns the English text of an errno value.
const char* errno_description(int number);

}  // namespace holdfast
