// Asks the kernel which files the processes of a unit run.
#pragma once

#include <sys/types.h>

#include <set>
#include <string>

#include "resources/common/containers/control_group.h"

namespace holdfast {

// True for a path in the directories that packages use. Other paths may be on a shared disk.
bool is_installed_file(const std::string& path);

struct RunningFiles {
  pid_t main_pid = 0;              // the oldest process, or 0 if the unit has none
  std::string program;             // of that process, if it is an installed file
  std::set<std::string> replaced;  // installed programs and libraries that were replaced or deleted
};
// Can block while a process waits for its disk.
RunningFiles read_running_files(const units::ControlGroup& group);

}  // namespace holdfast
