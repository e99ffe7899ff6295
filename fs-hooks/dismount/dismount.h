// Dismounting that always ends: a ladder with a bounded time for each rung. Calls that may hang run in helper
// processes.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/time/time.h"
#include "fs-hooks/dismount/holders.h"
#include "fs-hooks/mounts/mounts.h"

namespace holdfast::fs {

struct DismountSettings {
  Duration flush = Duration::seconds(120);       // for syncfs and for each umount call
  Duration ask = Duration::milliseconds(1000);   // holders get SIGTERM and this long; 0 = no such rung
  Duration take = Duration::milliseconds(1000);  // then their files are taken from them; 0 = no such rung
  Duration kill = Duration::milliseconds(1000);  // then SIGKILL and this long
  bool detach = false;                           // last rung: shut down, and MNT_DETACH
  std::function<void(const std::string&)> progress = [](const std::string&) {};
  std::function<bool()> cancelled = [] { return false; };
  KeepWaiting keep_waiting;  // asked during long waits; see run_in_helper
};

struct DismountOutcome {
  bool forced = false;     // a user was ended or lost its files, or the file system is detached
  bool detached = false;   // out of sight, but perhaps not gone
  bool shut_down = false;  // detached, and nothing is written to the device any more
  std::string text;        // who stood in the way
};

// Removes every mount of the device, in this namespace and in others. The error `busy` names who is in the
// way.
Result<DismountOutcome> dismount(dev_t device, const DismountSettings& settings);

// For the sweep: kills, unmounts, detaches; an error when the file system may still write afterwards.
Status dismount_at_once(dev_t device, Duration limit);

// True when no mount is left and, for a block device, no super block is active on it.
bool is_gone(dev_t device);
// Waits for that; false after `limit`.
bool wait_until_gone(dev_t device, Duration limit);

}  // namespace holdfast::fs
