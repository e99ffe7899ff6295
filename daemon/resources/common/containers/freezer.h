// Keeps the processes of a unit frozen, whatever systemd does meanwhile.
//
// It is no use to freeze the control group of the unit: systemd 252 thaws it when the unit is reloaded or
// stopped, and a later one hangs itself when it starts a command in a group that is frozen. So everybody is
// moved to a frozen group below that one, where systemd changes nothing, and whoever it starts follows.
#pragma once

#include <set>
#include <string>
#include <thread>

#include "base/error.h"
#include "resources/common/containers/control_group.h"

namespace holdfast::units {

class Freezer {
 public:
  // `name`: of the control group, as systemd names it.
  explicit Freezer(const std::string& name);
  // What is frozen stays so.
  ~Freezer();
  Freezer(const Freezer&) = delete;
  Freezer& operator=(const Freezer&) = delete;

  // not_found: there is no such control group.
  Status freeze();
  // Freezes the processes that appear later, even if the control group does not exist yet.
  void freeze_new_processes();
  void thaw();

 private:
  void stop_watching();
  void watch();
  void freeze_below();
  bool move(const ControlGroup& from);

  const ControlGroup group_, room_;
  std::set<std::string> frozen_;  // groups that the unit made itself; the thread's while there is one
  int stopped_;
  std::thread watch_;
};

}  // namespace holdfast::units
