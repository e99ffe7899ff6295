// A second mark for the processes of a resource without a control group.
//
// Programs such as nginx overwrite their environment, and others start their workers with an empty one. The
// mark is therefore also stored in the soft limit RLIMIT_LOCKS, which children inherit and Linux does not
// enforce. pam_limits resets the limit, for example in su.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string_view>

namespace holdfast {

// Returns the limit that stands for `mark` (NAME=HEXADECIMAL), or 0 if the mark has another form.
uint64_t limit_mark_for(std::string_view mark);
// Returns 0 if the process has no such mark or has exited.
uint64_t limit_mark_of(pid_t pid);
// Returns false if the hard limit of the process is too low.
bool set_limit_mark(pid_t pid, std::string_view mark);

}  // namespace holdfast
