// Resource monitors that have outlived the last life of the service, since the node is in maintenance
// (docs/protocols/maintenance.md).
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "base/io/local_socket.h"
#include "proto/monitor.pb.h"

namespace holdfast {

// When this is dropped it waits for the next one who asks.
struct Survivor {
  monitor::Handover handover;
  Descriptor socket;
  Descriptor process;  // a pidfd: it is no child of this process, so its number may become another's
  Descriptor gates;    // their grant, if it has one
};

struct Survivors {
  std::vector<Survivor> monitors;
  std::vector<std::string> lost;  // for people: why one that was there is not among them

  std::set<std::string> folders() const;
};

// Of the shared monitor, whose folder this is, and all others. Blocking, for `handover_max` at most.
// `fits`: whether the service that started it was of this node.
Survivors find_survivors(const std::string& state_dir,
                         const std::function<bool(const monitor::Hello&)>& fits = {});

}  // namespace holdfast
