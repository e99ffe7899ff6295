// The control group (version 2) that systemd made for a unit.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast::units {

class ControlGroup {
 public:
  // As systemd names it: "/system.slice/NAME". Empty: one that does not exist.
  explicit ControlGroup(const std::string& name);
  // Where version 2 is mounted; empty when it is not.
  static const std::string& root();
  // By its directory.
  static ControlGroup at(const std::string& path);
  const std::string& path() const { return path_; }
  bool exists() const;
  // not_found: there is none, so that nothing can be frozen.
  Status freeze(bool frozen) const;
  // True when it was told to freeze, itself and not by a group above it.
  bool frozen() const;
  // At once, frozen or not. Who is killed may take a moment to be gone.
  void kill_all() const;
  // True when a process is in it or in a group below it.
  bool populated() const;
  // Processes of this group alone.
  std::vector<pid_t> members() const;
  // Those of the groups below it, too.
  std::vector<pid_t> all_members() const;
  // When the oldest of all of them was started; 0: there is none.
  uint64_t first_start() const;
  // Directories of the groups directly below it.
  std::vector<std::string> below() const;
  bool add(pid_t pid) const;
  bool make() const;
  bool remove() const;  // false: somebody is in it

 private:
  ControlGroup() = default;
  std::string path_;
};

// Returns systemd's name for the control group of a unit, such as "/system.slice/web.service".
std::string group_in_slice(const std::string& slice, const std::string& unit);

// Of the directories of two control groups: the same one, or one below it.
inline bool is_in_group(const std::string& group, const std::string& other) {
  return group.starts_with(other) && (group.size() == other.size() || group[other.size()] == '/');
}

}  // namespace holdfast::units
