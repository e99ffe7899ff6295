// A service of systemd: what there is to know of it, and jobs that start or stop it.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/time/time.h"

namespace holdfast::units {

struct Value;
using Properties = std::map<std::string, Value>;

struct Unit {
  std::string name;        // the real one, should it have been asked for by an alias
  std::string load;        // "loaded", "not-found", "masked", "bad-setting", "error"
  std::string active;      // "active", "reloading", "inactive", "failed", "activating", "deactivating"
  std::string sub;         // what that is for its type: "running", "exited", "start-pre", "auto-restart", ...
  std::string file_state;  // "enabled", "disabled", "static", ...
  int64_t job = 0;         // the one that waits or runs; 0 = none
  bool condition = true;   // its Condition...= held when it was last started
  std::vector<std::string> started_by;    // units that start it when they are started
  std::vector<std::string> triggered_by;  // sockets, timers and paths that start it when something happens
  // Services only.
  std::string type;    // "simple", "forking", "oneshot", ...
  std::string result;  // "success", "exit-code", "signal", "timeout", ...
  int exit_code = 0;   // of its main process: CLD_EXITED, CLD_KILLED, CLD_DUMPED; 0 = did not end
  int exit_status = 0;
  pid_t main_pid = 0;
  std::string control_group;  // "/system.slice/NAME"; empty while it has none
  std::string slice;          // in which systemd makes it
};

// True for the states in which a unit does its work.
bool is_up(const std::string& active_state);
// For a unit that is no longer up: true if it was asked to stop, and false if it has crashed.
bool was_stopped_in_order(const Unit& unit);
// True when nothing of it runs, and nothing is about to.
bool has_ended(const Unit& unit);

// A unit that does not exist is no error: its `load` says so. `limit`: for systemd's answer.
Result<Unit> read_unit(const std::string& name, Duration limit);
// The same, of which only name, active, sub, job, triggered_by and control_group are read: for whoever asks
// often.
Result<Unit> read_state(const std::string& name, Duration limit);
// What a Watch saw of its end.
Unit unit_from(const std::string& name, Properties properties);
Status reset_failed(const std::string& name, Duration limit);

// Starts or stops a unit and waits until systemd is done with it: "done", which does not say that a started
// unit is up, or why not ("failed", "dependency", "timeout", "canceled", ...). `keep_waiting` is asked about
// every 50 ms; when it says no the job goes on without anybody waiting, and the error is `cancelled`. A
// systemd that does not answer is awaited.
using KeepWaiting = std::function<bool()>;
Result<std::string> start_unit(const std::string& name, const KeepWaiting& keep_waiting);
Result<std::string> stop_unit(const std::string& name, const KeepWaiting& keep_waiting);

// The one that the unit has, or will have when it starts, as systemd names it.
std::string control_group_of(const Unit& unit);

}  // namespace holdfast::units
