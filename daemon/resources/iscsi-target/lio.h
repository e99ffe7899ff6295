// One target of the kernel's iSCSI server (LIO), through its configuration file system. A child process does
// it, with a limit: a write there may hang for as long as a disk does.
#pragma once

#include <string>
#include <vector>

#include "base/error.h"
#include "base/process/process.h"

namespace holdfast::lio {

struct LogicalUnit {
  unsigned number = 0;
  std::string device;  // a block device of this node
  std::string serial;  // hexadecimal; initiators recognize the unit by it, so it is the same on every node
};

struct Target {
  std::string name;                     // iqn.…
  std::vector<std::string> portals;     // "192.0.2.1:3260", "[2001:db8::1]:3260"
  std::vector<LogicalUnit> units;       // at least one
  std::vector<std::string> initiators;  // their names; empty: any
  std::string credentials_file;         // one line, "USER PASSWORD" (CHAP); "" = none are asked for
};

// Serves it; its portals open last. What is left of an earlier attempt has to be ended before.
Status start_target(const Target& target, Duration limit, const KeepWaiting& keep_waiting = {});

// Closes the portals, ends the sessions and removes all of it; fine when there is no such target. An
// initiator sees a connection that breaks, and goes on elsewhere.
Status end_target(const std::string& name, Duration limit, const KeepWaiting& keep_waiting = {});

// Not found: something that initiators need is gone.
Status check_target(const Target& target);

}  // namespace holdfast::lio
