// A program and everything it started: its process group, its control group when there is one, and whoever
// carries its mark.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include "base/error.h"
#include "base/process/process.h"
#include "base/time/time.h"

namespace holdfast::program {

// An environment entry that nothing else has: NAME=<64 random bits>.
std::string fresh_mark(const std::string& name = "HOLDFAST_MARK");

// The pause between two looks at processes that were killed then. It grows: they need a processor to end, and
// hundreds of threads of real-time priority may be waiting for theirs.
void let_killed_end(Instant killed);

// The name of a resource as part of a file name: of letters, digits, '-', '_' and '.', and still another one
// than that of any other resource.
std::string file_name(const std::string& resource);

// A control group (version 2) for one resource. Without one its processes are found by their mark, and
// units::Outside tracks the processes that have lost the mark.
class ControlGroup {
 public:
  // `setting`: "auto" = below this process's own group unless that is the root; "off"; or a directory to make
  // it in. An empty path() means that there is none.
  static ControlGroup make(const std::string& setting, const std::string& resource);
  const std::string& path() const { return path_; }
  bool add(pid_t pid) const;
  bool freeze(bool frozen) const;
  void kill_all() const;
  bool populated() const;
  std::vector<pid_t> members() const;
  // True for a process that has ended, too.
  bool contains(pid_t pid) const;
  void remove();

 private:
  std::string path_;
};

struct ProcessTree {
  pid_t leader = 0;  // also its process group and session; not waited for before the group has been killed,
                     // so that the number cannot be given to another. 0: there is no such process
  std::string mark;  // environment entry of all its processes
  ControlGroup control_group;

  bool empty() const { return leader == 0 && mark.empty(); }
  // Adds a child that has not executed its program yet. Returns true if it is in the control group.
  bool add(pid_t child) const;
  // Everybody who runs.
  std::vector<ProcessInfo> processes() const;
  Status freeze(bool frozen) const;
  // Kills everything and waits until it is gone. False = something is left after `limit` (a process in D
  // state).
  bool kill_and_wait(Duration limit) const;

 private:
  bool reap() const;  // true when the process group is empty
  // True when there was any. `age`: as of scan_processes().
  bool kill_marked(Duration age = {}) const;
  void stop_marked(bool stopped) const;
};

}  // namespace holdfast::program
